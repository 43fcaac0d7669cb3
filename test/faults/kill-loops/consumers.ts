import { setTimeout as sleep } from "node:timers/promises";
import { connect, text } from "quiremq";
import type { LocalCluster } from "../../../src/tools/local-cluster/local-cluster.ts";
import { type ConsumerAction, checkDeliveries, type DeliveryResult } from "./check-deliveries.ts";
import { ConsumerProcess } from "./consumer-process.ts";
import { FaultLoop, SESSION_MS } from "./fault-loop.ts";
import { type KillLoopOptions, list, type PrintFigure } from "./kill-loop.ts";
import { nowMs } from "./member-process.ts";
import { NumberedProducer } from "./numbered-producer.ts";

const TOPIC = "consumer-faults";
const GROUP = "consumer-faults";
const PARTITIONS = 6;
const PRODUCERS = 2;
const SEND_EVERY_MS = 10;
const LAST_RECORDS_TIMEOUT_MS = 120_000;

/** Runs consumers under load while they and the brokers fail in turn. Delivery must be at least once and in order. */
export async function killConsumers({ cluster, quire, durationMs, printFigure }: KillLoopOptions): Promise<string[]> {
  await quire.topic(TOPIC).create({ partitions: PARTITIONS, replicas: 3 });
  const clients = await Promise.all(
    Array.from({ length: PRODUCERS }, () => connect({ brokers: cluster.addresses, deliveryTimeoutMs: 60_000 })),
  );
  const producers = clients.map(
    (client, at) => new NumberedProducer(client.topic<string>(TOPIC, { serializer: text }), `p${at}`, SEND_EVERY_MS),
  );
  const loop = new FaultLoop({
    cluster,
    noun: "consumer",
    start: (number, file) => startConsumer(cluster, number, file),
  });
  await loop.run(durationMs);
  await Promise.all(producers.map((producer) => producer.stop()));
  await untilProcessed(producers, loop);
  await loop.end();
  await Promise.all(clients.map((client) => client.close()));
  const result = checkDeliveries(
    producers.flatMap(({ records }) => records),
    loop.actions(),
    loop.memberFaults,
  );
  report(result, producers, loop, printFigure);
  return [
    ...result.violations,
    ...loop.unexpectedEnds,
    ...(result.acknowledged === 0 ? ["no record was acknowledged"] : []),
  ];
}

function startConsumer({ addresses: brokers }: LocalCluster, number: number, file: string): ConsumerProcess {
  const commit = number % 2 === 0 ? "after" : "manual";
  return new ConsumerProcess({
    name: `c${number} (${commit})`,
    brokers,
    topic: TOPIC,
    group: GROUP,
    commit,
    sessionMs: SESSION_MS,
    file,
  });
}

async function untilProcessed(producers: readonly NumberedProducer[], loop: FaultLoop<ConsumerAction>): Promise<void> {
  const missing = new Set(producers.flatMap(({ records }) => records.map(({ value }) => value)));
  const deadlineMs = nowMs() + LAST_RECORDS_TIMEOUT_MS;
  for (let at = 0; missing.size > 0 && nowMs() < deadlineMs; await sleep(100)) {
    const actions = loop.actions();
    for (; at < actions.length; at++) {
      const action = actions[at];
      if (action?.kind === "processed") missing.delete(action.value);
    }
  }
}

function report(
  result: DeliveryResult,
  producers: readonly NumberedProducer[],
  loop: FaultLoop<ConsumerAction>,
  printFigure: PrintFigure,
): void {
  const { acknowledged, processed, repeated, oldestRepeatedMs } = result;
  const repetitions = [...repeated.values()].reduce((sum, count) => sum + count, 0);
  printFigure("faults", list(loop.counts));
  printFigure("records acknowledged; processed, repetitions included", `${acknowledged}; ${processed}`);
  printFigure(
    "repetitions, by the fault before them",
    `${repetitions} (${((100 * repetitions) / acknowledged).toFixed(2)} %): ${list(repeated)}`,
  );
  printFigure("longest time from processing to a fault that repeated it", `${oldestRepeatedMs.toFixed(0)} ms`);
  printFigure(
    "longest wait of a record, by the last fault before it ended",
    list(longestWaitsMs(producers, loop), " ms after: "),
  );
}

/** The longest time from the acknowledgement of a record until it was first processed. */
function longestWaitsMs(producers: readonly NumberedProducer[], loop: FaultLoop<ConsumerAction>): Map<string, number> {
  const firstMs = new Map<string, number>();
  for (const action of loop.actions()) {
    if (action.kind === "processed")
      firstMs.set(action.value, Math.min(action.atMs, firstMs.get(action.value) ?? Number.POSITIVE_INFINITY));
  }
  const longest = new Map<string, number>();
  for (const { acknowledgedMs } of producers) {
    for (const [value, startMs] of acknowledgedMs) {
      const processedMs = firstMs.get(value) ?? 0;
      const { kind } = loop.history.findLast((fault) => fault.atMs <= processedMs) ?? { kind: "the start" };
      longest.set(kind, Math.round(Math.max(longest.get(kind) ?? 0, processedMs - startMs)));
    }
  }
  return longest;
}
