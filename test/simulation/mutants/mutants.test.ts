import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { parseSync } from "oxc-parser";
import { environmentWith, mutatedModules } from "../../../scripts/sim/plant-mutant.ts";
import { mutate } from "../../support/mutate.ts";
import { ALL_MUTANTS } from "./all-mutants.ts";
import { mutantsOf } from "./mutant.ts";

test("every mutant replaces code that occurs exactly once in its file, and leaves valid code", () => {
  const unmatched = ALL_MUTANTS.flatMap(({ name, edits }) => {
    try {
      const errors = [...mutatedModules(edits)].flatMap(([url, code]) => parseSync(url, code).errors);
      return errors.map(({ message }) => `${name}: ${message}`);
    } catch (thrown) {
      return [`${name}: ${thrown}`];
    }
  });
  assert.deepEqual(unmatched, []);
});

test("every mutant has a unique name, and at least 20 are outside consensus", () => {
  assert.equal(new Set(ALL_MUTANTS.map(({ name }) => name)).size, ALL_MUTANTS.length);
  assert.ok(ALL_MUTANTS.filter(({ part }) => part !== "consensus").length >= 20);
});

test("only mistakes in consensus and storage are left to ordinary tests", () => {
  const parts = ALL_MUTANTS.filter(({ leftTo }) => leftTo !== undefined).map(({ part }) => part);
  assert.deepEqual(new Set(parts), new Set(["consensus", "storage"]));
});

test("a process loads the planted mistake, and a mistake that does not fit is refused before", () => {
  const mutant = mutantsOf("broker");
  const planted = mutant("planted", [
    "base/errors.ts",
    "export class QuireError",
    "console.log('42'); class QuireError",
  ]);
  const module = new URL("../../../src/base/errors.ts", import.meta.url);
  const { stdout } = spawnSync(process.execPath, [`--import=${module}`, "--eval=0"], {
    env: { ...process.env, ...environmentWith(planted) },
    encoding: "utf8",
  });
  assert.equal(stdout, "42\n");
  assert.throws(() => environmentWith(mutant("unfit", ["base/errors.ts", "noSuchCode()", ""])), /0 times/);
});

test("a mutant finds its code across line breaks, and only once", () => {
  const edit = { file: "a.ts", find: "f({ a, b }).g([c]) && d", replace: "$&" };
  assert.equal(mutate("x = f({\n  a,\n  b,\n})\n  .g([\n  c,\n]) &&\n  d;", edit), "x = $&;");
  assert.throws(() => mutate("f({ a, b }).g([e]) && d", edit), /a.ts contains this code 0 times/);
  assert.throws(() => mutate(`${edit.find}; ${edit.find}`, edit), /2 times/);
});
