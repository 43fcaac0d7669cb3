import assert from "node:assert/strict";
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { pathToFileURL } from "node:url";
import { mutate } from "../../support/mutate.ts";
import { MUTATIONS, type Mutation } from "./mutations.ts";

/**
 * Most mistakes are found within ten seeds. Committing entries of older terms goes wrong only after five events in a
 * row, which one seed in 750 has.
 */
const SEEDS = 4_000;
/**
 * Seeds that have found the rarer mistakes, and are tried first. If a change to the simulation outdates one, the search
 * only takes longer.
 */
const LIKELY_SEEDS: Readonly<Record<string, number>> = {
  "rule 1: R - 1 votes elect a leader": 21,
  "rule 3: entries of older terms commit when enough replicas have them": 1_143,
  "rule 4: logs are compared by length alone": 21,
  "rule 4: entries that matched in one term count as matching in the next": 184,
  "rule 4: a follower commits entries that were not compared": 147,
  "rule 9: reads need no confirmation": 148,
  "lost entries are never sent again": 57,
  "a report that its leader still leads puts a follower to sleep that was awake": 63,
};

const root = join(import.meta.dirname, "../../..");
const folder = mkdtempSync(join(tmpdir(), "quire-mutations-"));
after(() => rmSync(folder, { recursive: true, force: true }));

type Simulations = typeof import("./simulation.ts");

const isLoadable = (path: string): boolean => !path.endsWith(".test.ts");

/** Copies the core and its simulation, and makes the mistake in the copy. */
async function broken({ file, find, replace }: Mutation, at: number): Promise<Simulations> {
  const copy = join(folder, String(at));
  mkdirSync(copy);
  writeFileSync(join(copy, "package.json"), '{ "type": "module" }');
  for (const part of ["src/base", "src/core/consensus", "test/core/consensus"])
    cpSync(join(root, part), join(copy, part), { recursive: true, filter: isLoadable });
  const path = join(copy, "src/core/consensus", file);
  const code = readFileSync(path, "utf8");
  writeFileSync(path, mutate(code, { file, find, replace }));
  return (await import(pathToFileURL(join(copy, "test/core/consensus/simulation.ts")).href)) as Simulations;
}

/** A seed whose run breaks an invariant. */
function firstFinding({ Simulation }: Simulations, { name, under }: Mutation): number | undefined {
  for (const seed of new Set([LIKELY_SEEDS[name] ?? 1, ...Array.from({ length: SEEDS }, (_, at) => at + 1)])) {
    try {
      const faults = { damage: under === "damage", reconfigure: under === "changes", rollBack: under === "rollbacks" };
      new Simulation({ seed, steps: 4_000, ...faults }).run();
    } catch {
      return seed;
    }
  }
  return undefined;
}

for (const [at, mutation] of MUTATIONS.entries()) {
  test(`the simulation finds the mistake "${mutation.name}"`, async () => {
    assert.notEqual(firstFinding(await broken(mutation, at), mutation), undefined, `${SEEDS} seeds found nothing`);
  });
}
