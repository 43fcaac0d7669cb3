import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import { toQuireError } from "../../../../src/base/errors.ts";
import { MIB } from "../../../../src/base/limits.ts";
import { createRouting } from "../../../../src/server/routing/create-routing.ts";
import type { FollowedBatches } from "../../../../src/server/routing/streams/follow/feed-reader.ts";
import { LocalRead } from "../../../../src/server/routing/streams/follow/local-read.ts";
import {
  bodyBytesOf,
  type ReadBatches,
  type RemoteReads,
} from "../../../../src/server/routing/streams/follow/partition-read.ts";
import type { TopicReader } from "../../../../src/server/routing/streams/follow/topic-reader.ts";
import { FakeClock, settle } from "../../../support/fake-clock.ts";
import { FakeReplica } from "../../../support/fake-replica.ts";
import { fakeSessionCall } from "../../../support/fake-session-call.ts";
import { createLocalBroker } from "../../../support/local-broker.ts";
import { noPipes } from "../../../support/local-peers.ts";
import { localWrites } from "../../../support/local-writes.ts";
import { noWorkChannel } from "../../../support/no-queues.ts";

export const ORDERS = { topic: "orders", partition: 0 } as const;
export const EARLIEST = { kind: "earliest" } as const;

/**
 * Three brokers that reach each other by function calls. Readers use broker 1, and broker 2 leads all partitions of
 * `orders`.
 */
export function startBrokers(context: TestContext, partitions = 1) {
  const clock = new FakeClock();
  const start = (nodeId: number) => {
    const broker = createLocalBroker(context, { nodeId, clock });
    broker.view.addTopic("orders", partitions);
    return broker;
  };
  const brokers = { 1: start(1), 2: start(2), 3: start(3) };
  /** What passes between brokers. The reads of a stalled partition get no more credit. */
  const relay = { bytes: 0, openReads: 0, stalled: new Set<number>() };
  const remoteReads: RemoteReads = {
    open({ nodeId }, request, events) {
      const batches = (read: ReadBatches): void => {
        relay.bytes += bodyBytesOf(read.batches);
        events.batches(read);
      };
      const read = new LocalRead(brokers[nodeId as 2 | 3], request, { ...events, batches });
      relay.openReads += 1;
      return {
        grant: (bytes) => void (relay.stalled.has(request.at.partition) || read.grant(bytes)),
        close() {
          relay.openReads -= 1;
          read.close();
        },
      };
    },
  };
  const { view } = brokers[1];
  const connect = (): never => assert.fail("broker 1 is the controller, and sends no requests");
  const routing = createRouting(brokers[1], {
    connect,
    dialPipe: noPipes,
    remoteReads,
    leaderWaitMsMax: 200,
    forwardedBytesMax: MIB,
    writes: localWrites,
    openWorkChannel: noWorkChannel,
  });
  /** Makes a broker the leader, with one batch for each value. The former leader does not learn of it. */
  const lead = (nodeId: 1 | 2 | 3, partition = 0, values: readonly string[] = []): FakeReplica => {
    const { replicaSetId } =
      brokers[nodeId].view.partition({ topic: "orders", partition }) ?? assert.fail("the partition exists");
    const replica = new FakeReplica(replicaSetId);
    for (const value of values) replica.add([value]);
    brokers[nodeId].replicas.set(replicaSetId, replica);
    view.setLeader({ topic: "orders", partition }, nodeId, 3);
    return replica;
  };
  const replicas = Array.from({ length: partitions }, (_, partition) => lead(2, partition));
  const { call, audited, deny, setQuota, end } = fakeSessionCall(clock);
  context.after(() => end());
  const pass = async (ms: number): Promise<void> => {
    clock.advance(ms);
    await settle();
  };
  return {
    call,
    audited,
    deny,
    setQuota,
    end,
    brokers,
    view,
    routing,
    clock,
    relay,
    lead,
    pass,
    replicas,
    replica: replicas[0] as FakeReplica,
  };
}

export const offsetsOf = ({ batches, fromOffset }: FollowedBatches): number[] =>
  batches
    .flatMap(({ baseOffset, recordCount }) => Array.from({ length: recordCount }, (_, at) => baseOffset + at))
    .filter((offset) => offset >= fromOffset);

/** Reads until the reader ends. */
export function collect(reader: Pick<TopicReader, "next">, bytesMax = MIB) {
  const seen = { offsets: [] as number[], partitions: [] as number[], reason: undefined as string | undefined };
  const run = async (): Promise<never> => {
    for (;;) {
      const read = await reader.next(bytesMax);
      for (const offset of offsetsOf(read)) {
        seen.offsets.push(offset);
        seen.partitions.push(read.partition);
      }
    }
  };
  run().catch((thrown: unknown) => {
    seen.reason = toQuireError(thrown).reason;
  });
  return seen;
}

/** Waits for turns of the event loop, without moving the clock. */
export async function until(holds: () => boolean): Promise<void> {
  for (let turns = 0; !holds(); turns++) {
    assert.ok(turns < 1_000, `${holds}`);
    await settle();
  }
}

export const range = (from: number, to: number): number[] => Array.from({ length: to - from }, (_, at) => from + at);
