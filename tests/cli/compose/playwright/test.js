// Clicks the button in headless Chromium, and takes a screenshot.
const assert = require("assert");
const { chromium } = require("playwright-core");

(async () => {
  const browser = await chromium.launch({ executablePath: "/usr/bin/chromium" });
  const page = await browser.newPage();
  await page.goto("http://web:8080/");
  await page.click("button");
  assert.equal(await page.getByText("items").textContent(), "items: 1");
  assert.equal((await page.screenshot()).subarray(1, 4).toString(), "PNG");
  await browser.close();
})();
