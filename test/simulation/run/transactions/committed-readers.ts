import { bytes, type Quire } from "../../../../src/client/index.ts";
import { recordsOf } from "../client-workload.ts";
import type { TopicPlan } from "../plan.ts";
import { ignoreRefusal } from "../queues/sim-worker.ts";
import type { ClientLife } from "../sim-client.ts";
import type { ClientContext } from "./client-context.ts";
import type { RawCalls } from "./raw-calls.ts";
import type { TransactionRecorder } from "./transaction-recorder.ts";

const SESSION_MS_MAX = 8_000;
const FETCH_PAUSE_MS_MAX = 600;

/** Subscribes to one topic after the other, from the earliest or the latest offset. */
export async function subscribe(life: ClientLife, { client, random, recorder, topics }: ClientContext): Promise<void> {
  while (life.isOn()) {
    const { name } = random.pick(topics) as TopicPlan;
    const reading = life.quire
      .topic(name, { serializer: bytes })
      .read({ from: random.oneIn(3) ? "latest" : "earliest" });
    const end = life.process.clock.after(random.between(0, SESSION_MS_MAX), () => void reading.close());
    const positions = new Map<number, number>();
    try {
      for await (const batch of reading.batches()) {
        const records = recordsOf(batch);
        const from = positions.get(batch.partition) ?? records[0]?.offset ?? 0;
        const to = (records.at(-1)?.offset ?? from - 1) + 1;
        positions.set(batch.partition, to);
        recorder.read({ reader: client, partition: `${name}/${batch.partition}`, records, range: { from, to } });
        if (!life.isOn()) break;
      }
    } catch (thrown) {
      ignoreRefusal(thrown);
    }
    end.cancel();
    await reading.close();
    await life.pause(50);
  }
}

/** Reads all partitions with Fetch. Sometimes it goes back, possibly into a batch or into aborted records. */
export async function fetchAll(life: ClientLife, { random, topics }: ClientContext, calls: RawCalls): Promise<void> {
  const positions = topics.flatMap(({ name, partitions }) =>
    Array.from({ length: partitions }, (_, partition) => ({ topic: name, partition, offset: 0 })),
  );
  while (life.isOn()) {
    const position = random.pick(positions) as (typeof positions)[number];
    if (random.oneIn(5)) position.offset = random.below(position.offset + 1);
    position.offset = (await calls.fetch({ ...position }).catch(ignoreRefusal))?.nextOffset ?? position.offset;
    await life.pause(random.between(0, FETCH_PAUSE_MS_MAX));
  }
  calls.close();
}

/** Reads the committed records of a partition to its end, after the faults. @throws QuireError */
export async function readToEnd(
  quire: Quire,
  recorder: TransactionRecorder,
  at: { topic: string; partition: number; offset: number },
): Promise<void> {
  const reading = quire
    .topic(at.topic, { serializer: bytes })
    .read({ from: { offset: at.offset }, to: "latest", partitions: [at.partition] });
  const records: ReturnType<typeof recordsOf> = [];
  for await (const batch of reading.batches()) records.push(...recordsOf(batch));
  recorder.read({
    reader: "the final read",
    partition: `${at.topic}/${at.partition}`,
    records,
    range: { from: at.offset, to: Number.POSITIVE_INFINITY },
  });
}
