/** A plain topic: four kinds of keyed writers, a consumer group and a reader. */
import { toRefusal } from "../../../../src/base/errors.js";
import { type GrownTopic, routedByOf, routeKey } from "../../../../src/base/topics/growth.js";
import { openBidi } from "../../../../src/wire/call.js";
import type { SendResponse } from "../../../../src/wire/generated/messages.js";
import { produceService } from "../../../../src/wire/services.js";
import { fromStatus } from "../../../../src/wire/status.js";
import { Deliveries, type Place, type Sent, type Stored, violation } from "../../checkers/growth/key-ledger.js";
import { ignoreRefusal } from "../queues/sim-worker.js";
import {
  acknowledge,
  callAny,
  dialAny,
  drawKey,
  type GrowthLife,
  type GrowthWorkload,
  happens,
  noteFailure,
  noteOutcome,
  pace,
  readLogs,
  sendInBursts,
} from "./growth-stage.js";

export const logWorkload: GrowthWorkload = {
  topic: "log",
  begin(stage) {
    const { ledger } = stage;
    const group = new Deliveries("the consumer group");
    const readings: Deliveries[] = [];
    let stored: readonly Stored[] = [];
    const audit = async (life: GrowthLife): Promise<void> => {
      await life.pause(500);
      if (stage.grown !== undefined && stored.length === 0) {
        const records = await readLogs(life, stage.grown);
        // An open transaction may hide records.
        if (missing(records).length === 0) stored = records;
      }
    };
    const missing = (records: readonly Stored[]): string[] =>
      ledger.missingIn(new Set(records.map(({ value }) => value)));
    const member = (life: GrowthLife): Promise<void> => consume(life, group);
    return {
      writers: { p1: produce, p2: produce, tx: transact, stream: sendOnStream, raw1: appendRaw, raw2: appendRaw },
      readers: { c1: member, c2: member, reader: (life) => read(life, readings), auditor: audit },
      *goals() {
        yield ["the logs have every acknowledged record", () => missing(stored)];
        yield ["the consumer group handles every record", () => ledger.missingIn(group.finished)];
        yield ["the reader gets every record", () => ledger.missingIn(readings.at(-1)?.finished ?? new Set())];
      },
      check() {
        if (stage.grown !== undefined) ledger.checkLogs(stage.grown, stored);
        for (const deliveries of [group, ...readings]) ledger.checkDeliveries(deliveries);
      },
    };
  },
};

/** After a pause of its process, the producer has old metadata and old batches. */
function produce(life: GrowthLife): Promise<void> {
  const { stage, topic, process, random } = life;
  return sendInBursts(life, 300, () => {
    if (happens(life, 60)) {
      process.world.after(random.between(0, 3), "producer pause", () => process.pause());
      process.world.after(random.between(3, 2_000), "resume", () => process.resume());
    }
    const sent = stage.ledger.begin(drawKey(life));
    return noteOutcome(sent, topic.send(sent.value, { key: sent.key }));
  });
}

async function transact(life: GrowthLife): Promise<void> {
  const { stage, topic, quire, random } = life;
  for (; life.isOn(); await pace(life, 300)) {
    const all = Array.from({ length: 1 + random.below(4) }, () => stage.ledger.begin(drawKey(life)));
    try {
      const { records } = await quire.transaction((tx) => {
        for (const { key, value } of all) tx.send(topic, value, { key });
      });
      all.forEach((sent, at) => acknowledge(sent, records[at] as Place));
      stage.count("transactions");
    } catch (thrown) {
      noteFailure(all, thrown);
    }
  }
}

/** Lets a broker place the records. */
async function sendOnStream(life: GrowthLife): Promise<void> {
  const { stage, topic, random } = life;
  const channel = dialAny(life);
  const call = openBidi(channel, produceService.Send);
  const unanswered: Sent[][] = [];
  let isOpen = true;
  call.on("data", ({ records, error }: SendResponse) => {
    (unanswered.shift() ?? []).forEach((sent, at) => {
      const failure = (records[at] ?? { error }).error;
      if (failure === null) acknowledge(sent, records[at] as Place);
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
async function appendRaw(life: GrowthLife): Promise<void> {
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
        acknowledge(sent, outcome.records[0] as Place);
        sequences.set(partition, baseSequence + 1);
      } else if (outcome instanceof Error && outcome.reason === "PARTITIONS_ADDED") {
        stage.count("refusals by a fence");
        known = (await topic.describe().catch(ignoreRefusal)) ?? known;
      } else await life.pause(random.between(0, 300));
    }
  }
}

/** A slow member, so that the parents have a backlog. */
async function consume(life: GrowthLife, group: Deliveries): Promise<void> {
  const { stage, topic, random } = life;
  const handler = async ({ value }: { readonly value: string }): Promise<void> => {
    group.start(value);
    if (!stage.areFaultsOver) await life.pause(random.between(0, 80));
    group.finish(value);
    stage.count("records in the group");
  };
  const consumer = await topic.consume("group", handler, { from: "earliest", sessionTimeoutMs: 3_000 });
  let hasEnded = false;
  void consumer.done.catch(ignoreRefusal).then(() => (hasEnded = true));
  while (life.isOn() && !hasEnded && !happens(life, 30)) await life.pause(250);
  await consumer.close({ timeoutMs: 1_000 });
}

/** Reads the whole topic from its start, slowly, and begins again now and then. */
async function read(life: GrowthLife, readings: Deliveries[]): Promise<void> {
  const reading = new Deliveries(life.name);
  readings.push(reading);
  for await (const { value } of life.topic.read({ from: "earliest" })) {
    if (reading.started.has(value)) throw violation("a reader gets a record once", life.name, `one ${value}`, "two");
    reading.start(value);
    reading.finish(value);
    if (happens(life, 10)) await life.pause(life.random.between(0, 400));
    if (happens(life, 200)) return;
  }
}
