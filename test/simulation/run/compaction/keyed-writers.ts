import { QuireError, text } from "../../../../src/client/index.ts";
import type { RandomStream } from "../../../../src/testing/kernel/random-stream.ts";
import { entryOf } from "../../checkers/compaction/keyed-history.ts";
import { ignoreRefusal } from "../queues/sim-worker.ts";
import type { ClientLife } from "../sim-client.ts";
import type { CompactionObserver } from "./compaction-observer.ts";
import { type CompactionPlan, KEYED, type KeyedWriterPlan } from "./compaction-plan.ts";

export interface KeyedContext {
  readonly client: string;
  readonly random: RandomStream;
  readonly plan: CompactionPlan;
  readonly observer: CompactionObserver;
  readonly areFaultsOver: () => boolean;
  /** Whether all writers have ended, and no transaction is open. */
  readonly isQuiet: () => boolean;
}

/**
 * Draws a key, and a value or none. Small key numbers are frequent, so that a batch has both records that are soon
 * replaced and records that stay.
 */
export function drawWrite({ random, plan }: KeyedContext): {
  readonly key: string;
  readonly value: string | undefined;
} {
  const key = `k${random.below(1 + random.below(plan.keys))}`;
  if (random.oneIn(plan.tombstoneOnceIn)) return { key, value: undefined };
  return { key, value: random.oneIn(20) ? "" : random.below(2 ** 32).toString(36) };
}

/** Sends values and tombstones, alone or in transactions. */
export async function writeKeys(life: ClientLife, context: KeyedContext, plan: KeyedWriterPlan): Promise<void> {
  const { random, observer } = context;
  const topic = life.quire.topic(KEYED, { serializer: text });
  const send = async ({ key, value }: ReturnType<typeof drawWrite>): Promise<void> =>
    observer.acknowledged(
      entryOf(key, value),
      await (value === undefined ? topic.sendTombstone(key) : topic.send(value, { key })),
    );
  const transact = async (writes: readonly ReturnType<typeof drawWrite>[]): Promise<void> => {
    const cancelling = new AbortController();
    if (plan.transactions === "abandoned" && random.oneIn(3)) {
      life.process.clock.after(random.between(0, 30), () =>
        random.oneIn(8) ? life.process.die() : cancelling.abort(new QuireError("CANCELLED", "by the plan")),
      );
    }
    const { records } = await life.quire.transaction(
      (tx) => {
        for (const { key, value } of writes)
          value === undefined ? tx.sendTombstone(topic, key) : tx.send(topic, value, { key });
      },
      { signal: cancelling.signal },
    );
    for (const [at, record] of records.entries())
      observer.acknowledged(entryOf(writes[at]?.key, writes[at]?.value), record);
  };
  while (life.isOn()) {
    const writes = Array.from({ length: 1 + random.below(plan.burst) }, () => drawWrite(context));
    await Promise.all(
      (plan.transactions === "none" ? writes.map(send) : [transact(writes)]).map((sent) => sent.catch(ignoreRefusal)),
    );
    await life.pause(random.between(0, 2 * plan.pauseMs));
  }
}
