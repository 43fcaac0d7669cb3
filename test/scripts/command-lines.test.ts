import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";

const SCRIPTS = ["check", "deb", "languages", "model", "pack", "release", "releases", "runners", "test", "without"].map((name) => `scripts/${name}.mjs`);
/** Its script builds first. */
const PROGRAMS = ["dist/scripts/bench/main.js"];

for (const file of [...SCRIPTS, ...PROGRAMS]) {
  test(`${file} answers --help, and refuses an unknown option without a stack`, () => {
    const run = (option: string) => spawnSync(process.execPath, [file, option], { encoding: "utf8" });
    const [help, wrong] = [run("--help"), run("--wrong")];
    assert.equal(help.status, 0);
    assert.match(help.stdout, /npm (run|test)/);
    assert.notEqual(wrong.status, 0);
    assert.match(wrong.stderr, /^Unknown option '--wrong'/);
  });
}
