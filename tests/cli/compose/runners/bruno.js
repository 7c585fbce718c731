// Stands in for Bruno, which is too large for CI. The arguments and the results have the shape of version 2.15.
exports.runSingleRequest = async ({ pathname }, collection, variables) => {
  if (pathname === "total.bru") await exports.runSingleRequest({ pathname: "login.bru" }, collection, variables);
  return { assertionResults: [{ status: "fail", lhsExpr: "res.body", rhsExpr: "eq 2", error: "it is 1" }] };
};
setImmediate(() => exports.runSingleRequest({ pathname: "total.bru" }, ".", {}));
