import { companionOf } from "../../base/topics/companion-topic.ts";
import type { RestorePoint } from "./restore-point.ts";

/** Adds the saved companions of renamed topics, because only its name links a companion to its target. */
export function withCompanions(renames: ReadonlyMap<string, string>, { topics }: RestorePoint): Map<string, string> {
  const saved = new Set(topics.map(({ name }) => name));
  const ofCompanions = [...renames].map(([from, to]) => [companionOf(from), companionOf(to)] as const);
  return new Map([...renames, ...ofCompanions.filter(([from]) => saved.has(from))]);
}
