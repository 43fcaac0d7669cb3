/** Waits for what a step causes later. */
import type { RawMessage } from "../../protocols/rocketmq/support/remoting-frames.ts";
import type { Pair } from "../../support/finder/mismatch.ts";
import { onBoth, type UntilAgreed } from "../../support/finder/subject.ts";
import type { TopicRole } from "./plan.ts";
import { TIMER_PRECISION_MS } from "./settings.ts";
import type { Side } from "./side.ts";
import type { Kind, Step } from "./step.ts";
import { storedView } from "./views.ts";

/** The state of a sequence that its steps share. */
export interface Game {
  readonly sides: Pair<Side>;
  readonly untilAgreed: UntilAgreed;
  /** The time at which the last recalled message would have arrived. */
  recalledDueMs: number;
  /** Set if the machine has stalled for so long that the brokers may rightly differ. */
  isVoid: boolean;
}

export type Players<Of extends Kind> = { [K in Of]: (game: Game, step: Step<K>) => Promise<Pair<unknown>> };

export interface Sighting {
  readonly view: object;
  /** Whether all that the step should cause has happened. Only the original's counts. */
  readonly isComplete: boolean;
}

/** Runs the first part of a step on both sides, and then looks until the original is done and Quire agrees. */
export async function actAndWatch(
  { sides, untilAgreed }: Game,
  act: (side: Side) => Promise<() => Promise<Sighting>>,
): Promise<Pair<unknown>> {
  const looks = await onBoth(sides, act);
  return await untilAgreed(async () => {
    const { original, quire } = await onBoth(looks, (look) => look());
    // Two brokers that have both done nothing yet would agree.
    const waiting = original.isComplete ? {} : { isStillAwaited: true };
    return { original: { ...original.view, ...waiting }, quire: quire.view };
  });
}

export interface Expectation {
  readonly topics: readonly TopicRole[];
  readonly count: number;
  readonly dueMs?: number | undefined;
}

/** Returns a look at the messages that are added to some topics. */
export function arrivals(
  side: Side,
  { topics, count, dueMs = 0 }: Expectation,
  viewOf: (arrived: readonly RawMessage[]) => object,
): () => Promise<Sighting> {
  const arrived: RawMessage[] = [];
  let isEarly = false;
  return async () => {
    for (const topic of topics) arrived.push(...(await side.readNew(topic)));
    isEarly ||= arrived.length > 0 && Date.now() < dueMs - TIMER_PRECISION_MS;
    const messages = arrived.map((message) => storedView(side, message, 0));
    return { view: { ...viewOf(arrived), messages, isEarly }, isComplete: arrived.length >= count };
  };
}

/** A recall must arrive before its message is due. The last step waits for that time. */
export const RECALLED_DELAY_MS = 4_000;

/** Notes a recall that has been answered. */
export function noteRecall(game: Game, dueMs: number): void {
  game.recalledDueMs = dueMs;
  game.isVoid ||= Date.now() > dueMs - RECALLED_DELAY_MS / 4;
}
