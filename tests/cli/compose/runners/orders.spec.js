const { test } = require("playwright/test");
test.describe("orders", () => {
  test.describe.configure({ retries: 1 });
  test("is retried", () => test.expect(test.info().retry).toBe(1));
});
test("is skipped", () => test.skip());
test.fail("fails as expected", () => test.expect(1).toBe(2));
test("adds", () => Promise.reject(new Error("wrong total")));
