/** For requests whose records this broker has placed by a view that lacks a fence. */
import type { CallContext } from "../../base/call-context.ts";
import { QuireError } from "../../base/errors.ts";
import { isFencedOff } from "../../base/topics/key-routing.ts";
import { awaitView } from "./await-view.ts";
import type { Routing } from "./routing.ts";

/** A fence is usually recorded within milliseconds, but that needs a controller. */
const WAIT_MS_MAX = 5_000;

export const isPartitionsAdded = (outcome: unknown): outcome is QuireError =>
  outcome instanceof QuireError && outcome.reason === "PARTITIONS_ADDED";

/** Replaces a PARTITIONS_ADDED for a caller that has not placed the records. */
export const stillGrowing = ({ details: { topic = "", partition = 0 } }: QuireError): QuireError =>
  new QuireError(
    "NOT_READY",
    `partitions are being added to ${topic}, and the records are not written; send them again`,
    { details: { topic, partition }, retryAfterMs: 100 },
  );

/** Resolves when the view has the fence that has caused a PARTITIONS_ADDED. @throws QuireError NOT_READY */
export async function awaitFence(routing: Routing, refusal: QuireError, context: CallContext): Promise<void> {
  const { topic, partition, partitions } = refusal.details;
  const isKnown = (): boolean =>
    isFencedOff(routing.view.topic(String(topic)) ?? {}, Number(partition), Number(partitions) - 1);
  if (!isKnown()) await awaitView(routing, Math.min(WAIT_MS_MAX, context.remainingMs()), context.signal, isKnown);
  if (!isKnown()) throw stillGrowing(refusal);
}

/** Repeats an attempt that places records and writes all or none of them, until no fence refuses it. */
export async function placingAgain<Result>(
  routing: Routing,
  context: CallContext,
  attempt: () => Promise<Result>,
): Promise<Result> {
  for (;;) {
    try {
      return await attempt();
    } catch (thrown) {
      if (!isPartitionsAdded(thrown)) throw thrown;
      await awaitFence(routing, thrown, context);
    }
  }
}
