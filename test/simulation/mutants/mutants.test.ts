import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { parseSync } from "oxc-parser";
import { mutate } from "../../support/mutate.ts";
import { ALL_MUTANTS } from "./all-mutants.ts";

const root = join(import.meta.dirname, "../../..");

test("every mutant replaces code that occurs exactly once in its file, and leaves valid code", () => {
  const unmatched = ALL_MUTANTS.flatMap(({ name, edits }) =>
    [...Map.groupBy(edits, ({ file }) => file)].flatMap(([file, ofFile]) => {
      try {
        const code = mutate(readFileSync(join(root, file), "utf8"), ...ofFile);
        return parseSync(file, code).errors.map(({ message }) => `${name}: ${message}`);
      } catch (thrown) {
        return [`${name}: ${thrown}`];
      }
    }),
  );
  assert.deepEqual(unmatched, []);
});

test("every mutant has a unique name, and at least 20 are outside consensus", () => {
  assert.equal(new Set(ALL_MUTANTS.map(({ name }) => name)).size, ALL_MUTANTS.length);
  assert.ok(ALL_MUTANTS.filter(({ part }) => part !== "consensus").length >= 20);
});

test("a mutant finds its code across line breaks, and only once", () => {
  const edit = { file: "a.ts", find: "f({ a, b }).g([c]) && d", replace: "$&" };
  assert.equal(mutate("x = f({\n  a,\n  b,\n})\n  .g([\n  c,\n]) &&\n  d;", edit), "x = $&;");
  assert.throws(() => mutate("f({ a, b }).g([e]) && d", edit), /a.ts contains this code 0 times/);
  assert.throws(() => mutate(`${edit.find}; ${edit.find}`, edit), /2 times/);
});
