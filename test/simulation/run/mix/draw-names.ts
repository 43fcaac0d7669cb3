/**
 * Decides which features and faults a seed has. The seeds come in rounds, and each one takes the features that have
 * met least in its round (Cohen and others, "The AETG System", 1997). Independent draws would need more than twice as
 * many features in a run for the same pairs, and such a run takes four times as long.
 */
import { RandomStream } from "../../../../src/testing/kernel/random-stream.ts";
import { FAULT_KINDS, isDeceptive } from "../fault-kinds.ts";
import type { Mode } from "../plan.ts";
import { FEATURES } from "./features.ts";

/** Every pair of features is drawn in seeds 1 to 100, again in seeds 101 to 200, and so on. */
export const ROUND_SEEDS = 100;
/** The features of a seed, with those that they need. More features in the list need more here; a test says when. */
const SEED_FEATURES = 11;

const NAMES = FEATURES.map(({ name }) => name);
const BY_NAME = new Map(FEATURES.map((feature) => [feature.name, feature]));

export function drawNames(seed: number, mode: Mode): string[] {
  const isDrawn = (name: string, onceIn: number): boolean => new RandomStream(seed, `draw ${name}`).oneIn(onceIn);
  const names = plannedFor(seed);
  for (const { name, alsoOnceIn } of FEATURES)
    if (alsoOnceIn !== undefined && isDrawn(name, alsoOnceIn) && canMeet([...names, name])) names.push(name);
  if (!names.some((name) => BY_NAME.get(name)?.writes === true)) names.push("producer");
  const faults = FAULT_KINDS.filter(
    (kind) => isDrawn(kind, kind === "leadership transfer" ? 2 : 4) && (mode === "beyond" || !isDeceptive(kind)),
  );
  return [...names, ...faults];
}

/** Returns the names with those of all features that they need. */
export function withNeeds(names: readonly string[]): Set<string> {
  const all = new Set(names);
  for (const name of all) for (const need of BY_NAME.get(name)?.needs ?? []) all.add(need);
  return all;
}

/** Whether none of these features, and of those that they need, excludes another. */
export function canMeet(names: readonly string[]): boolean {
  const all = withNeeds(names);
  return [...all].every((name) => !Object.keys(BY_NAME.get(name)?.excludes ?? {}).some((other) => all.has(other)));
}

/** How often two features have been drawn together. */
class Meetings {
  readonly #counts = new Map(NAMES.map((name) => [name, new Map<string, number>()]));

  add(names: readonly string[]): void {
    for (const name of names) {
      const counts = this.#counts.get(name);
      for (const other of names) counts?.set(other, (counts.get(other) ?? 0) + 1);
    }
  }

  /** Returns the worth of meeting the others. A second meeting helps if a feature did nothing in the first. */
  worthOf(name: string, others: readonly string[]): number {
    const counts = this.#counts.get(name);
    return others.reduce((sum, other) => sum + 10 ** -(counts?.get(other) ?? 0), 0);
  }
}

/** The last round that was planned. */
let planned: { readonly round: number; readonly seeds: readonly string[][] } | undefined;

function plannedFor(seed: number): string[] {
  const round = Math.ceil(seed / ROUND_SEEDS);
  if (planned?.round !== round) {
    const random = new RandomStream(round, "round");
    const meetings = new Meetings();
    planned = { round, seeds: Array.from({ length: ROUND_SEEDS }, () => planSeed(meetings, random)) };
  }
  return [...(planned.seeds[(seed + ROUND_SEEDS - 1) % ROUND_SEEDS] ?? [])];
}

function planSeed(meetings: Meetings, random: RandomStream): string[] {
  // What a feature has yet to meet decides the first choice, and ties.
  const candidates = NAMES.map((name) => ({
    name,
    urgency: (meetings.worthOf(name, NAMES) + random.fraction()) / NAMES.length,
  }));
  let chosen: string[] = [];
  while (chosen.length < SEED_FEATURES) {
    const best = candidates
      .filter(({ name }) => !chosen.includes(name))
      .map(({ name, urgency }) => ({ name, worth: meetings.worthOf(name, chosen) + urgency }))
      .sort((a, b) => b.worth - a.worth)
      .find(({ name }) => canMeet([...chosen, name]));
    if (best === undefined) break;
    chosen = [...withNeeds([...chosen, best.name])];
  }
  meetings.add(chosen);
  return chosen;
}
