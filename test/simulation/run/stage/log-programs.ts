/** Programs that use a topic as a log, through gRPC. */
import { toRefusal } from "../../../../src/base/errors.ts";
import { type GrownTopic, routedByOf, routeKey } from "../../../../src/base/topics/growth.ts";
import { COMPRESS_BYTES_MIN } from "../../../../src/client/compression/batch-compressor.ts";
import type { HandlerContext } from "../../../../src/client/index.ts";
import { openBidi } from "../../../../src/wire/call.ts";
import type { SendResponse } from "../../../../src/wire/generated/messages.ts";
import { produceService } from "../../../../src/wire/services.ts";
import { fromStatus } from "../../../../src/wire/status.ts";
import type { Stored } from "../../checkers/ledger/key-ledger.ts";
import type { Place, Sent } from "../../checkers/ledger/sent.ts";
import { ignoreRefusal } from "../queues/sim-worker.ts";
import {
  type Cast,
  callAny,
  dialAny,
  drawKey,
  happens,
  type Life,
  noteFailure,
  noteOutcome,
  pace,
  readLogs,
  type Stage,
  sendInBursts,
} from "./stage.ts";

/** Reads all logs after the writers have ended, and lets the ledger check them. */
export function auditor(stage: Stage): Cast {
  const { ledger } = stage;
  let stored: readonly Stored[] | undefined;
  let missing = ["the logs are not read yet"];
  const audit = async (life: Life): Promise<void> => {
    await life.pause(500);
    if (stage.grown === undefined || missing.length === 0) return;
    stored = await readLogs(life, stage.grown);
    // An open transaction may hide records.
    missing = ledger.missingIn(stored);
    if (missing.length > 0) return;
    stage.stored = stored;
    // An attempt that its client has given up may still be on its way, and add a copy that the readers get.
    while (life.isOn() && ledger.byValue.values().some(({ terms }) => terms.mayRepeat === true)) {
      await life.pause(1_000);
      const later = await readLogs(life, stage.grown).catch(ignoreRefusal);
      if (later !== undefined && ledger.missingIn(later).length === 0) stored = later;
    }
  };
  return {
    readers: { auditor: audit },
    goals: () => [["the logs have every acknowledged record", () => missing]],
    check: () => void (stage.grown && stored && ledger.checkLogs(stage.grown, stored)),
  };
}

/** After a pause of its process, the producer has old metadata and old batches. */
export function produce(life: Life): Promise<void> {
  const { stage, topic, process, random } = life;
  return sendInBursts(life, 300, () => {
    if (happens(life, 60)) {
      process.world.after(random.between(0, 3), "producer pause", () => process.pause());
      process.world.after(random.between(3, 2_000), "resume", () => process.resume());
    }
    const sent = stage.ledger.begin(drawKey(life));
    stage.count("records of producers");
    return noteOutcome(sent, topic.send(sent.value, { key: sent.key }));
  });
}

/** Its batches are large enough to be compressed. */
export function producePadded(life: Life): Promise<void> {
  const { stage, topic } = life;
  const headers = { padding: "x".repeat(COMPRESS_BYTES_MIN) };
  return sendInBursts(life, 600, () => {
    const sent = stage.ledger.begin(drawKey(life));
    stage.count("records that compress well");
    return noteOutcome(sent, topic.send(sent.value, { key: sent.key, headers }));
  });
}

export async function transact(life: Life): Promise<void> {
  const { stage, topic, quire, random } = life;
  for (; life.isOn(); await pace(life, 300)) {
    const terms = { transaction: {} };
    const all = Array.from({ length: 1 + random.below(4) }, () => stage.ledger.begin(drawKey(life), "plain", terms));
    try {
      const { records } = await quire.transaction((tx) => {
        for (const { key, value } of all) tx.send(topic, value, { key });
      });
      all.forEach((sent, at) => sent.acknowledge(records[at] as Place));
      stage.count("transactions on a shared topic");
    } catch (thrown) {
      noteFailure(all, thrown);
    }
  }
}

/** Lets a broker place the records. */
export async function sendOnStream(life: Life): Promise<void> {
  const { stage, topic, random } = life;
  const channel = dialAny(life, Number(life.name.split(".").at(-1)));
  const call = openBidi(channel, produceService.Send);
  const unanswered: Sent[][] = [];
  let isOpen = true;
  call.on("data", ({ records, error }: SendResponse) => {
    (unanswered.shift() ?? []).forEach((sent, at) => {
      const failure = (records[at] ?? { error }).error;
      if (failure === null) sent.acknowledge(records[at] as Place);
      else noteFailure([sent], fromStatus(failure));
    });
    stage.count("answers of Send");
  });
  for (const event of ["error", "end"]) call.on(event, () => (isOpen = false));
  for (; isOpen && life.isOn() && unanswered.length < 40; await pace(life, 300)) {
    const all = Array.from({ length: 1 + random.below(3) }, () => stage.ledger.begin(drawKey(life)));
    unanswered.push(all);
    call.write({ topic: topic.name, records: all.map(recordOf) });
  }
  for (let waits = 0; isOpen && unanswered.length > 0 && waits < 50; waits++) await life.pause(100);
  call.cancel();
  channel.close();
}

const recordOf = ({ key, value }: Sent) => ({ key: Buffer.from(key), value: Buffer.from(value) });

/**
 * An idempotent producer that renews its metadata only after PARTITIONS_ADDED, and trusts that refusal even after
 * attempts without an answer. It ignores some answers, and repeats the batch later.
 */
export async function appendRaw(life: Life): Promise<void> {
  const { stage, topic, random } = life;
  const { producerId, epoch: producerEpoch } = await callAny(life, produceService.InitProducer, {});
  let known: GrownTopic = await topic.describe();
  const sequences = new Map<number, number>();
  for (; life.isOn(); await pace(life, 200)) {
    const sent = stage.ledger.begin(drawKey(life));
    while (sent.outcome === "unknown" && life.isOn()) {
      const partition = routeKey(known, Buffer.from(sent.key));
      const baseSequence = sequences.get(partition) ?? 0;
      const batch = { producerId, producerEpoch, baseSequence, records: [recordOf(sent)] };
      const request = { topic: topic.name, partition, routedBy: routedByOf(known, partition), ...batch };
      const outcome = await callAny(life, produceService.Append, request).catch(toRefusal);
      if (!(outcome instanceof Error) && !happens(life, 8)) {
        sent.acknowledge(outcome.records[0] as Place);
        sequences.set(partition, baseSequence + 1);
        stage.count("answers of Append");
      } else if (outcome instanceof Error && outcome.reason === "PARTITIONS_ADDED") {
        stage.count("refusals by a fence");
        known = (await topic.describe().catch(ignoreRefusal)) ?? known;
      } else await life.pause(random.between(0, 300));
    }
  }
}

/** Repeats each request at random brokers with its idempotency key, also after an answer, as an HTTP client may. */
export async function appendWithKeys(life: Life): Promise<void> {
  const { stage, topic, random } = life;
  for (; life.isOn(); await pace(life, 400)) {
    const sent = stage.ledger.begin(drawKey(life), "plain", { followsFences: false });
    // The partition is named, because a key does not last through a growth.
    const request = { topic: topic.name, partition: 0, records: [recordOf(sent)], idempotencyKey: sent.value };
    while (sent.outcome === "unknown" && life.isOn()) {
      const outcome = await callAny(life, produceService.Append, request).catch(toRefusal);
      if (outcome instanceof Error) await life.pause(random.between(0, 300));
      else if (happens(life, 3)) stage.count("repeated idempotency keys");
      else sent.acknowledge(outcome.records[0] as Place);
    }
  }
}

/** Two slow members, so that the parents have a backlog. */
export function consumerGroup(stage: Stage, name: string, commit: "after" | "before"): Cast {
  const delivery = commit === "after" ? "at least once" : "at most once";
  const group = stage.ledger.reading(name, { order: "key", delivery });
  const member = async (life: Life): Promise<void> => {
    const handler = async ({ value }: { readonly value: string }, { signal }: HandlerContext): Promise<void> => {
      group.start(value);
      if (!stage.areFaultsOver)
        await life.pause(life.random.between(0, commit === "before" && life.random.oneIn(6) ? 800 : 80));
      // A member that has lost its partition is no longer part of the order.
      if (commit === "after" || !signal.aborted) group.finish(value);
      stage.count(`records in groups that commit ${commit}`);
    };
    const consumer = await life.topic.consume(name, handler, { from: "earliest", commit, sessionTimeoutMs: 3_000 });
    let hasEnded = false;
    void consumer.done.catch(ignoreRefusal).then(() => (hasEnded = true));
    while (life.isOn() && !hasEnded && !happens(life, 30)) await life.pause(250);
    await consumer.close({ timeoutMs: 1_000 });
  };
  return { readers: { [`${name}1`]: member, [`${name}2`]: member } };
}

/** Reads the whole topic from its start, slowly, and begins again now and then. */
export async function read(life: Life): Promise<void> {
  const reading = life.stage.ledger.reading("the reader", { order: "key", delivery: "exactly once" });
  for await (const { value } of life.topic.read({ from: "earliest" })) {
    reading.take(value);
    life.stage.count("records of readers");
    if (happens(life, 10)) await life.pause(life.random.between(0, 400));
    if (happens(life, 200)) return;
  }
}
