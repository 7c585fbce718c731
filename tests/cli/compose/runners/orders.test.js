const assert = require("assert");
describe("orders", () => {
  let attempts = 0;
  it("adds", () => assert(!process.env.NODE_OPTIONS));
  it("adds", () => assert.fail("wrong total"));
  it.skip("is skipped", () => assert.fail());
  it("is retried", function () {
    this.retries(2);
    assert.equal(++attempts, 3);
  });
});
describe("setup", () => {
  before(() => Promise.reject(new Error("no database")));
  it("never runs", () => {});
});
describe("teardown", () => {
  afterEach(() => Promise.reject(new Error("rows are left")));
  it("passes", () => {});
});
