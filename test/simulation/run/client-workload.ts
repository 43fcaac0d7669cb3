import { bytes as bytesSerializer, QuireError, type ReceivedBatch } from "../../../src/client/index.ts";
import type { RandomStream } from "../../../src/testing/kernel/random-stream.ts";
import { digestOf, type HistoryRecorder, outcomeOf } from "./history-recorder.ts";
import type { ProducerPlan, ReaderPlan, TopicPlan } from "./plan.ts";
import { SCHEDULE } from "./queues/queue-plan.ts";
import type { ClientLife } from "./sim-client.ts";

/** The number of open sends at which a producer waits. */
const OPEN_SENDS_MAX = 200;

export interface ProducerOptions {
  readonly name: string;
  readonly plan: ProducerPlan;
  readonly topic: TopicPlan;
  readonly random: RandomStream;
  readonly recorder: HistoryRecorder;
  /** The number of its next record, which continues after a crash. */
  readonly numbers: { next: number };
}

/** Sends unique values at the rate of the plan, whatever their outcome, until another producer fences this one. */
export async function produce(
  life: ClientLife,
  { name, plan, topic, random, recorder, numbers }: ProducerOptions,
): Promise<void> {
  const handle = life.quire.topic(topic.name, { serializer: bytesSerializer });
  const client = `${name}.${life.number}`;
  const openSends = new Set<Promise<void>>();
  life.process.onDeath(() => recorder.clientDied(client));
  let isFenced = false;
  let call = 0;
  const send = async (partition: number): Promise<void> => {
    const value = `${client}-${numbers.next++}`;
    const key = `k${random.below(20)}`;
    const body = Buffer.from(value.padEnd(1 + random.below(plan.bytesMax), "."));
    const mayRepeat = plan.retryUnknown && !plan.idempotence;
    const settle = recorder.send({
      client,
      partition: `${topic.name}/${partition}`,
      value,
      digest: digestOf(key, body),
      acks: plan.acks,
      mayRepeat,
      call,
    });
    try {
      const { offset } = await handle.send(body, { key, partition });
      settle({ kind: "acknowledged", offset, term: 0 });
    } catch (thrown) {
      settle(outcomeOf(thrown));
      isFenced ||= thrown instanceof QuireError && thrown.reason === "PRODUCER_FENCED";
    }
  };
  while (life.isOn() && !isFenced) {
    call += 1;
    const partition = random.below(topic.partitions);
    for (let left = plan.recordsPerCall; left > 0; left--) {
      const sent: Promise<void> = send(partition).finally(() => openSends.delete(sent));
      openSends.add(sent);
    }
    await life.pause(random.between(0, 2 * plan.pauseMs));
    if (openSends.size >= OPEN_SENDS_MAX) await Promise.race(openSends);
  }
  await Promise.all(openSends);
  // When it starts again, it fences the other producer.
  if (isFenced) await life.pause(random.between(0, 20 * plan.pauseMs));
}

export interface ReadingOptions {
  readonly name: string;
  readonly plan: ReaderPlan;
  readonly random: RandomStream;
  readonly recorder: HistoryRecorder;
}

/** Reads a topic in one session after the other, each from the earliest or the latest offset. */
export async function read(life: ClientLife, { name, plan, random, recorder }: ReadingOptions): Promise<void> {
  const topic = life.quire.topic(plan.topic, { serializer: bytesSerializer });
  for (let session = 1; life.isOn(); session++) {
    const reader = `${name}.${life.number}.${session}`;
    const from = random.pick(["earliest", "earliest", "latest"] as const) ?? "earliest";
    const reading = topic.read({ from });
    const end = life.process.clock.after(plan.sessionMs * 2 * random.fraction(), () => void reading.close());
    try {
      for await (const batch of reading.batches()) {
        recorder.poll({ reader, partition: `${plan.topic}/${batch.partition}`, records: recordsOf(batch) });
        if (random.oneIn(50)) await life.pause(random.between(0, 3_000));
        if (!life.isOn()) break;
      }
    } catch (thrown) {
      if (!(thrown instanceof QuireError)) throw thrown;
    }
    end.cancel();
    await reading.close();
    await life.pause(50);
  }
}

/** The maximum length of a value. The rest of a record is padding. */
const VALUE_BYTES_MAX = 48;

/** Returns the records of a batch for the checkers. The value has no padding; the digest covers it. */
export const recordsOf = (batch: ReceivedBatch<Uint8Array>): { offset: number; value: string; digest: number }[] =>
  [...batch].map((record) => {
    const body = record.valueBytes ?? Buffer.alloc(0);
    const value = valueIn(body);
    // All occurrences of a schedule have the same value.
    return {
      offset: record.offset,
      value: value === SCHEDULE ? `${record.topic}/${record.partition}@${record.timestampMs}` : value,
      digest: digestOf(record.key ?? "", body),
    };
  });

/** Decodes only the start of a long record if its value ends there, because each record is read many times. */
function valueIn(body: Buffer): string {
  const head = body.toString("latin1", 0, VALUE_BYTES_MAX);
  const isWhole = body.length <= VALUE_BYTES_MAX || head.endsWith(".");
  return (isWhole ? head : body.toString("latin1")).replace(/\.+$/, "");
}
