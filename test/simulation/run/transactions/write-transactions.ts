import { bytes, QuireError } from "../../../../src/client/index.ts";
import type { ClientLife } from "../sim-client.ts";
import type { ClientContext } from "./client-context.ts";
import type { WriterPlan } from "./transaction-plan.ts";

class ProgramFault extends Error {}

/** The number of open transactions at which a client waits. */
const OPEN_MAX = 12;

/**
 * Calls `quire.transaction` at the rate of the plan, until another instance fences this one. Some functions throw, and
 * some transactions are cancelled.
 */
export async function writeTransactions(
  life: ClientLife,
  { client, random, recorder, topics }: ClientContext,
  plan: WriterPlan,
): Promise<void> {
  const { quire } = life;
  const instance = plan.isNamed ? recorder.startInstance() : undefined;
  const open = new Set<Promise<void>>();
  let isFenced = false;

  const transact = async (): Promise<void> => {
    const begun = recorder.begin({ client, random, topics, recordsMax: 4, instance });
    const cancelling = new AbortController();
    if (random.oneIn(10)) life.process.clock.after(random.between(0, 300), () => cancelling.abort(new ProgramFault()));
    try {
      const { records } = await quire.transaction(
        (tx) => {
          for (const { topic, partition, value } of begun.writes)
            tx.send(quire.topic(topic, { serializer: bytes }), value, { partition });
          if (random.oneIn(10)) throw new ProgramFault();
          recorder.requested(begun);
        },
        { signal: cancelling.signal },
      );
      begun.transaction.outcome = "committed";
      begun.transaction.offsets = records.map(({ offset }) => offset);
      recorder.known(instance);
    } catch (thrown) {
      if (!(thrown instanceof QuireError || thrown instanceof ProgramFault)) throw thrown;
      const reason = thrown instanceof QuireError ? thrown.reason : undefined;
      if (reason !== "WRITE_OUTCOME_UNKNOWN") begun.transaction.outcome = "aborted";
      isFenced ||= reason === "PRODUCER_FENCED";
    }
  };

  while (life.isOn() && !isFenced) {
    for (let left = 1 + random.below(plan.burst); left > 0; left--) {
      const running: Promise<void> = transact().finally(() => open.delete(running));
      open.add(running);
    }
    await life.pause(random.between(0, 2 * plan.pauseMs));
    if (open.size >= OPEN_MAX) await Promise.race(open);
  }
  await Promise.all(open);
  // When it starts again, it fences the other instance.
  if (isFenced) await life.pause(random.between(0, 2_000));
}
