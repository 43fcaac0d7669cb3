import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { parseSync } from "oxc-parser";
import { mutate } from "../../support/mutate.js";
import { ALL_MUTANTS } from "./all-mutants.js";

const built = fileURLToPath(new URL("../../..", import.meta.url));

test("every mutant replaces code that occurs exactly once in its file, and leaves valid code", () => {
  const unmatched = ALL_MUTANTS.flatMap(({ name, edits }) => {
    const files = new Map(edits.map(({ file }) => [file, readFileSync(join(built, file), "utf8")]));
    try {
      for (const edit of edits) files.set(edit.file, mutate(files.get(edit.file) ?? "", edit));
    } catch (thrown) {
      return [`${name}: ${thrown}`];
    }
    return [...files].flatMap(([file, code]) =>
      parseSync(file, code).errors.map(({ message }) => `${name}: ${message}`),
    );
  });
  assert.deepEqual(unmatched, []);
});

test("every mutant has a unique name, and at least 20 are outside consensus", () => {
  assert.equal(new Set(ALL_MUTANTS.map(({ name }) => name)).size, ALL_MUTANTS.length);
  assert.ok(ALL_MUTANTS.filter(({ part }) => part !== "consensus").length >= 20);
});

test("a mutant finds its code across line breaks, and only once", () => {
  const edit = { file: "a.js", find: "f({ a, b }).g([c]) && d", replace: "$&" };
  assert.equal(mutate("x = f({\n  a,\n  b,\n})\n  .g([\n  c,\n]) &&\n  d;", edit), "x = $&;");
  assert.throws(() => mutate("f({ a, b }).g([e]) && d", edit), /a.js contains this code 0 times/);
  assert.throws(() => mutate(`${edit.find}; ${edit.find}`, edit), /2 times/);
});
