/**
 * Refuses a Node that is too old. Every entry point of the packages loads this file before any other, whose syntax such
 * a Node could not parse.
 */
if (!("getOrInsert" in Map.prototype)) {
  throw new Error(`Quire needs Node 26 or later; this is Node ${process.versions.node}`);
}
