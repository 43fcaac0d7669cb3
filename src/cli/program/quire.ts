#!/usr/bin/env node
/**
 * The program `quire`. Checks the release of Node before it loads the command line, because loading fails with a syntax
 * error in a release that is too old.
 */
try {
  await import("../../base/require-node.ts");
} catch (tooOld) {
  console.error(tooOld instanceof Error ? tooOld.message : tooOld);
  process.exit(1);
}
await import("./main.ts");
