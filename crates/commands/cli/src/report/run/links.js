// Links to places in a report.

/** Calls `follow` when the reader clicks such a link or edits the address. A click adds no step to the browser's
    history, so that "back" leaves the report, and it also works if the address already names that place. */
function listen_to_links(follow, signal) {
  window.addEventListener("hashchange", follow, { signal });
  document.addEventListener("click", (event) => {
    const link = event.target.closest("a[href^='#']");
    if (link === null || event.ctrlKey || event.metaKey || event.shiftKey || event.altKey) return;
    event.preventDefault();
    history.replaceState(null, "", link.hash);
    follow();
  }, { signal });
}

