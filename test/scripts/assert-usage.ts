import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";

/** Asserts that a program answers `--help`, and refuses an unknown option without a stack. */
export function assertUsage(file: string): void {
  const run = (option: string) => spawnSync(process.execPath, [file, option], { encoding: "utf8" });
  const [help, wrong] = [run("--help"), run("--wrong")];
  assert.equal(help.status, 0);
  assert.match(help.stdout, /npm (run|test)/);
  assert.notEqual(wrong.status, 0);
  assert.match(wrong.stderr, /^Unknown option '--wrong'/);
}
