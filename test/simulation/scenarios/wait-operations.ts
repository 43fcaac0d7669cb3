import assert from "node:assert/strict";
import { toQuireError } from "../../../src/base/errors.ts";
import type { Topic } from "../../../src/client/index.ts";
import { callUnary } from "../../../src/wire/call.ts";
import { produceService } from "../../../src/wire/services.ts";
import type { SimBroker } from "../run/sim-broker.ts";
import { FollowProgram } from "./follow-program.ts";
import { numbers, type Scenario, type ScenarioClient } from "./scenario.ts";
import { openSend, reasonOf, recordOf } from "./send-client.ts";

export const PARTITIONS = 3;
/** Longer than every outage. */
export const PATIENCE_MS = 300_000;
/** Enough names that each broker coordinates one of the groups. */
const GROUPS = 4;
const patiently = { timeoutMs: PATIENCE_MS };

export interface Stage extends ScenarioClient {
  readonly scenario: Scenario;
  /** A topic of this operation alone. Each broker leads one of its partitions. */
  readonly own: Topic<number>;
  /** Sends a record to each partition of `own`, through another client. */
  readonly feed: () => Promise<unknown>;
  /** Whether the cluster can serve again after the fault. */
  readonly isServing: () => boolean;
  /** A broker without the fault, for programs that know no leaders. */
  readonly healthy: SimBroker;
}

/** The result of an operation that has also waited for the first election of a new partition. That time is excused. */
export class Election {
  readonly durationMs: number;

  constructor(durationMs: number) {
    this.durationMs = durationMs;
  }
}

/** Prepares an operation while the cluster is well. Returns the function that carries it out. */
type Operation = (stage: Stage) => Promise<() => Promise<unknown>>;

export const sendToAll = (topic: Topic<number>): Promise<unknown> =>
  Promise.all(numbers(PARTITIONS).map((partition) => topic.send(partition, { partition })));

/** Returns a handler, and a promise that resolves when the handler was called `count` times. */
function expecting(count: number): { readonly handle: () => void; readonly done: Promise<void> } {
  let left = count;
  let handle = (): void => {};
  const done = new Promise<void>((resolve) => {
    handle = () => void (--left === 0 && resolve());
  });
  return { handle, done };
}

async function assertOneRecordEach(own: Topic<number>, before: number): Promise<void> {
  const ends = [...(await own.offsets("latest", patiently)).values()];
  assert.deepEqual(ends, Array(PARTITIONS).fill(before + 1), "no record is written twice");
}

/** The ways in which a program waits for the cluster. Each one needs every broker in some role. */
export const OPERATIONS: Readonly<Record<string, Operation>> = {
  async send({ own }) {
    await sendToAll(own);
    return () => sendToAll(own).then(() => assertOneRecordEach(own, 1));
  },
  async "first send"({ own }) {
    return () => sendToAll(own);
  },
  async connect({ scenario }) {
    return () => Promise.all(numbers(4).map(() => scenario.connect({ connectTimeoutMs: PATIENCE_MS })));
  },
  async "idle reader"({ own, feed }) {
    const reader = own.read({ from: "latest" });
    const { handle, done } = expecting(PARTITIONS);
    void (async () => {
      for await (const _ of reader) handle();
    })();
    await reader.started();
    return () => Promise.all([feed(), done]);
  },
  async "new reader"({ own, feed }) {
    await feed();
    return async () => {
      const values: number[] = [];
      for await (const { value } of own.read({ from: "earliest", to: "latest" })) values.push(value);
      assert.deepEqual(values.sort(), numbers(PARTITIONS));
    };
  },
  async offsets({ own }) {
    await own.offsets("latest");
    return () => own.offsets("latest", patiently);
  },
  async "consumer that commits"({ own, feed }) {
    const { handle, done } = expecting(PARTITIONS);
    await own.consume("committing", handle, { commit: "before", sessionTimeoutMs: PATIENCE_MS });
    return () => Promise.all([feed(), done]);
  },
  async "new consumers"({ own, feed }) {
    await feed();
    const { handle, done } = expecting(GROUPS * PARTITIONS);
    return () =>
      Promise.all([done, ...numbers(GROUPS).map((at) => own.consume(`new-${at}`, handle, { from: "earliest" }))]);
  },
  async "consumers that leave"({ own, scenario, isServing }) {
    const join = (at: number) => own.consume(`shared-${at}`, () => {}, { sessionTimeoutMs: PATIENCE_MS });
    const staying = await Promise.all(numbers(GROUPS).map(join));
    const leaving = await Promise.all(numbers(GROUPS).map(join));
    return async () => {
      await scenario.until(isServing, PATIENCE_MS);
      await Promise.all(leaving.map((consumer) => consumer.close()));
      await scenario.until(() => staying.every((consumer) => consumer.assignment().length === PARTITIONS));
    };
  },
  async "idle worker"({ own, feed }) {
    const { handle, done } = expecting(PARTITIONS);
    await own.work("idle", handle);
    return () => Promise.all([feed(), done]);
  },
  async "result of a job"({ own }) {
    const queue = own.queue("results");
    await queue.create({ keepFinished: { ms: PATIENCE_MS } });
    await own.work("results", async () => 1);
    const send = (partition: number) => own.send(partition, { partition, delayMs: 4_000 });
    const jobs = await Promise.all(numbers(PARTITIONS).map(send));
    const results = Promise.all(jobs.map((job) => queue.result(job)));
    return () => results;
  },
  async request({ own }) {
    await own.respond("responders", (value) => value);
    await own.request(0);
    return () => Promise.all(numbers(12).map((value) => own.request(value, { key: `${value}`, ...patiently })));
  },
  async transaction({ quire, own }) {
    const commit = (): Promise<unknown> =>
      quire.transaction((transaction) => {
        for (const partition of numbers(PARTITIONS)) transaction.send(own, partition, { partition });
      });
    await commit();
    return commit;
  },
  async table({ own }) {
    const table = await own.table();
    return () => table.sync(patiently);
  },
  async "relayed writes"({ scenario, healthy, own }) {
    const stream = openSend(scenario, healthy);
    return async () => {
      for (const partition of numbers(PARTITIONS)) stream.send({ topic: own.name, partition, records: [recordOf(1)] });
      await stream.close();
      assert.deepEqual(stream.responses.map(reasonOf), Array(PARTITIONS).fill(undefined));
    };
  },
  async "relayed reads"({ scenario, healthy, own, feed }) {
    const program = new FollowProgram(scenario, healthy, { topic: own.name });
    return () => Promise.all([feed(), scenario.until(() => program.values.length === PARTITIONS, PATIENCE_MS)]);
  },
  async "forwarded writes without a sequence"({ scenario, healthy, own, process }) {
    const channel = scenario.network.portsOf(process).dial(healthy.address, {});
    const append = async (partition: number): Promise<string | undefined> => {
      const request = { topic: own.name, partition, records: [recordOf(1)], byPartition: true };
      const { parts } = await callUnary(channel, produceService.Append, request);
      return reasonOf({ error: parts[0]?.error ?? null });
    };
    return async () => {
      const reasons = await Promise.all(
        numbers(PARTITIONS).map((partition) => append(partition).catch((thrown) => toQuireError(thrown).reason)),
      );
      const ends = await own.offsets("latest", patiently);
      for (const [partition, reason] of reasons.entries()) {
        const possible = reason === "WRITE_OUTCOME_UNKNOWN" ? [0, 1] : [reason === undefined ? 1 : 0];
        assert.ok(possible.includes(ends.get(partition) ?? -1), `the partition agrees with the answer ${reason}`);
      }
    };
  },
  async "new topic"({ scenario, healthy, quire, own }) {
    await own.describe();
    const view = healthy.routing?.view;
    const partition = () => view?.partition({ topic: "new", partition: 0 });
    const hasLeader = (): boolean => {
      const id = partition()?.replicaSetId;
      return id !== undefined && view?.isServed(id) === true;
    };
    return async () => {
      const created = quire.topic("new").create({ partitions: 1, replicas: 3, ...patiently });
      await scenario.until(partition, PATIENCE_MS);
      const placedMs = scenario.nowMs;
      await scenario.until(hasLeader);
      const election = new Election(scenario.nowMs - placedMs);
      await created;
      return election;
    };
  },
  async "change of a topic"({ own }) {
    return () => own.update({ settings: { retentionMs: 86_400_000 }, ...patiently });
  },
  async "description of the cluster"({ quire }) {
    return () => quire.cluster(patiently);
  },
};
