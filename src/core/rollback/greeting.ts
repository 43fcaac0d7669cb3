/** What brokers tell each other about their stamps. It travels as JSON, in the Hello of a link and after each stamp. */
import type { ReplicaSetId } from "../../base/ids.ts";
import type { Run, Sighting, Timeline } from "./timeline.ts";

/** The decision of a broker that has learned of its own rollback. */
export interface Verdict {
  /** The first run after the rollback. */
  readonly runId: number;
  /**
   * The replica sets in which the broker has taken part since, unaware of its loss. They continue without the lost
   * entries. In all other sets, its replicas are forgetful.
   */
  readonly movedOn: readonly ReplicaSetId[];
}

export interface Greeting {
  readonly own: Timeline;
  readonly verdicts: readonly Verdict[];
  /** By node id. */
  readonly seen: Readonly<Record<string, Sighting>>;
}

export const encodeGreeting = (greeting: Greeting): string => JSON.stringify(greeting);

/** Returns undefined for an empty text, and for a text that no broker sends. */
export function decodeGreeting(text: string): Greeting | undefined {
  let parsed: Partial<Greeting> | null;
  try {
    parsed = JSON.parse(text) as Partial<Greeting> | null;
  } catch {
    return undefined;
  }
  const { own, verdicts, seen } = parsed ?? {};
  if (!isTimeline(own) || !isListOf(verdicts, isVerdict) || typeof seen !== "object" || seen === null) return undefined;
  return Object.values(seen).every(isTimeline) ? { own, verdicts, seen } : undefined;
}

const isListOf = <T>(list: readonly T[] | undefined, isItem: (item: T) => boolean): list is readonly T[] =>
  Array.isArray(list) && list.every(isItem);

const isRun = (run: Run | null): boolean => [run?.id, run?.from].every(Number.isSafeInteger);

const isTimeline = (timeline: Timeline | undefined): timeline is Timeline =>
  Number.isSafeInteger(timeline?.count) && isListOf(timeline?.runs, isRun);

const isVerdict = (verdict: Verdict | null): boolean =>
  Number.isSafeInteger(verdict?.runId) && isListOf(verdict?.movedOn, Number.isSafeInteger);
