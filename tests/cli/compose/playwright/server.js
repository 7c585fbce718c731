// Serves a page with a button that counts on the server.
const page = `<button>Add</button><p></p><script>
  document.querySelector("button").onclick = async () => {
    document.querySelector("p").textContent = await (await fetch("/add", { method: "POST" })).text();
  };
</script>`;
let count = 0;
require("http")
  .createServer((request, response) => {
    response.setHeader("content-type", "text/html");
    response.end(request.url === "/add" ? `items: ${++count}` : page);
  })
  .listen(8080);
