/**
 * The folders of the broker and of the client form ladders, which their READMEs describe. Imports of types may point
 * upwards.
 */
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { posix } from "node:path";
import { test } from "node:test";

/** These parts of the broker read each other's state, so they count as one folder. */
const MODULES =
  /^(producers|group-offsets|queues|compaction|transactions|kafka-groups|kafka-transactions|copies\/state|tiers\/state)\/|^readable-range\./;

const folderOf = (file: string): string => (file.includes("/") ? file.slice(0, file.indexOf("/")) : "the root");

/** Returns the imports from a folder to another one that leads back to it. `sources` has the code of each file. */
function importsInCycles(sources: ReadonlyMap<string, string>, rungOf = folderOf): string[] {
  const imports = [...sources]
    .flatMap(([file, code]) =>
      [...code.matchAll(/^(?:import|export) (?!type )[^;]*?\bfrom "(\.[^"]+)";/gm)].map(([, path = ""]) => ({
        file,
        target: posix.join(posix.dirname(file), path),
      })),
    )
    .filter(({ target }) => !target.startsWith("../"))
    .map(({ file, target }) => ({ from: rungOf(file), to: rungOf(target), text: `${file} imports ${target}` }))
    .filter(({ from, to }) => from !== to);
  const reachedFrom = (start: string): Set<string> => {
    const reached = new Set([start]);
    for (const rung of reached) for (const { from, to } of imports) if (from === rung) reached.add(to);
    return reached;
  };
  return imports.filter(({ from, to }) => reachedFrom(to).has(from)).map(({ text }) => text);
}

function sourcesIn(folder: string): Map<string, string> {
  const files = readdirSync(folder, { recursive: true, encoding: "utf8" }).filter((file) => file.endsWith(".ts"));
  return new Map(files.map((file) => [file.replaceAll("\\", "/"), readFileSync(`${folder}/${file}`, "utf8")]));
}

test("the folders of the client have no cycle", () => {
  assert.deepEqual(importsInCycles(sourcesIn("src/client")), []);
});

test("the folders of the broker have no cycle, except among its modules", () => {
  const rungOf = (file: string): string => (MODULES.test(file) ? "the modules" : folderOf(file));
  assert.deepEqual(importsInCycles(sourcesIn("src/core/broker"), rungOf), []);
});

test("a cycle through the root is found, unless it is closed by an import of types", () => {
  const sources = (kind: string): Map<string, string> =>
    new Map([
      ["top.ts", 'import { a } from "./a/a.ts";'],
      ["a/a.ts", 'import {\n  b,\n} from "../b/b.ts";'],
      ["b/b.ts", `import ${kind}{ Low } from "../low.ts";`],
    ]);
  assert.deepEqual(importsInCycles(sources("")), [
    "top.ts imports a/a.ts",
    "a/a.ts imports b/b.ts",
    "b/b.ts imports low.ts",
  ]);
  assert.deepEqual(importsInCycles(sources("type ")), []);
});

/**
 * Returns the largest set of files that all reach each other through imports, including imports of types and
 * `import()`.
 */
function largestCircle(sources: ReadonlyMap<string, string>): string[] {
  const targetsOf = (file: string, code: string): string[] =>
    [...code.matchAll(/(?:\bfrom |\bimport\()"(\.[^"]+)\.ts"/g)].map(
      ([, path = ""]) => `${posix.join(posix.dirname(file), path)}.ts`,
    );
  const imports = new Map([...sources].map(([file, code]) => [file, targetsOf(file, code)]));
  const reached = new Map(
    [...imports].map(([file, targets]) => {
      const files = new Set(targets);
      for (const each of files) for (const target of imports.get(each) ?? []) files.add(target);
      return [file, files];
    }),
  );
  const circles = [...reached].map(([file, files]) => [...files].filter((other) => reached.get(other)?.has(file)));
  return circles.reduce((largest, circle) => (circle.length > largest.length ? circle : largest), []);
}

test("no circle of imports in the broker has more than 20 files, types included", () => {
  const sources = new Map(
    [...sourcesIn("src")].filter(([file]) => !/^(client|cli|console)\/|\/(client|web|generated)\//.test(file)),
  );
  const circle = largestCircle(sources);
  assert.ok(
    circle.length <= 20,
    `move the shared types of these files to a file of their own, or give one of them an interface:\n${circle.join("\n")}`,
  );
});

test("a circle that an import of types closes is found, without the files that only use it", () => {
  const sources = {
    "a.ts": 'import { b } from "./x/b.ts";',
    "x/b.ts": 'import type { A } from "../a.ts";',
    "c.ts": 'import { a } from "./a.ts";',
  };
  assert.deepEqual(largestCircle(new Map(Object.entries(sources))).sort(), ["a.ts", "x/b.ts"]);
});
