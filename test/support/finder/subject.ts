import type { Dice } from "./dice.ts";
import type { Difference } from "./difference.ts";
import type { Pair } from "./mismatch.ts";

/** What the finder compares: one protocol, on Quire and on its original. */
export interface Subject<Step> {
  /** The original's name, for reports. */
  readonly original: string;
  /** The command that runs this comparison, for reports. */
  readonly command: string;
  readonly differences: readonly Difference<Step>[];
  /** @param name is unique in the run. All objects of the match carry it, so that matches can share the brokers */
  begin(seed: number, name: string): Promise<Match<Step>>;
  /** Returns a few words, such as the name of the request. Failures of the same kind and field are reported once. */
  kindOf(step: Step): string;
}

/**
 * Looks at both brokers again and again until only listed differences remain or the time is up, and returns the last
 * answers. It is for whatever happens later: deliveries, expiry, retention, and metadata on other brokers.
 */
export type UntilAgreed = (look: () => Promise<Pair<unknown>>) => Promise<Pair<unknown>>;

/**
 * One sequence on both brokers. A step is plain data, and refers to earlier results by role, such as "the first
 * member". It must be playable without any of the steps before it, because shrinking leaves steps out.
 */
export interface Match<Step> extends AsyncDisposable {
  /** Returns the next step, or undefined at the end. It may depend on the original's earlier answers. */
  draw(dice: Dice): Step | undefined;
  /**
   * Returns the brokers' answers as plain objects and lists, in which generated ids and times have been replaced by
   * their roles. A refusal, a closed connection and silence are answers too.
   */
  play(step: Step, untilAgreed: UntilAgreed): Promise<Pair<unknown>>;
}

/** Runs an action on both sides at once. */
export async function onBoth<Side, T>(sides: Pair<Side>, action: (side: Side) => Promise<T>): Promise<Pair<T>> {
  const [original, quire] = await Promise.all([action(sides.original), action(sides.quire)]);
  return { original, quire };
}
