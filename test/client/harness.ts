import type { TestContext } from "node:test";
import { connectWith, systemClientPorts } from "../../src/client/connect.ts";
import { type ConnectOptions, type Quire, type Topic, text } from "../../src/client/index.ts";
import type { ClientPorts } from "../../src/client/shared/client-ports.ts";
import { startFakeCluster } from "../support/fake-broker.ts";
import type { FakeCluster } from "../support/fake-cluster.ts";
import { TurnClock } from "../support/turn-clock.ts";

export { until } from "../support/until.ts";

/**
 * Shortens the pauses after failures, and turns off pings, because gRPC measures their time limit with the system's
 * clock.
 */
const defaults: Omit<ConnectOptions, "brokers"> = { retryDelayMsMin: 5, retryDelayMsMax: 50, keepaliveTimeMs: 600_000 };
/** For tests of silent brokers. */
export const impatient: Omit<ConnectOptions, "brokers"> = { stallMs: 100, silenceMs: 250 };

const { startMemberHost: _, ...localMemberPorts } = systemClientPorts;

interface Connected {
  readonly cluster: FakeCluster;
  readonly quire: Quire;
  readonly clock: TurnClock;
}

/**
 * Connects a client that has a `TurnClock`, and closes it after the test. Its group members run in the test's thread.
 */
export async function connectTo(
  context: TestContext,
  options: ConnectOptions,
  ports: Partial<ClientPorts> = {},
): Promise<Omit<Connected, "cluster">> {
  const clock = new TurnClock();
  const quire = await connectWith({ ...defaults, ...options }, { ...localMemberPorts, clock, ...ports });
  context.after(() => quire.close({ timeoutMs: 0 }));
  return { quire, clock };
}

/** Starts a fake cluster and connects a client. Both are closed after the test. */
export async function connected(
  context: TestContext,
  options: Partial<ConnectOptions> = {},
  brokers = 3,
): Promise<Connected> {
  const { cluster, stop } = await startFakeCluster(brokers);
  try {
    return { cluster, ...(await connectTo(context, { brokers: cluster.addresses, ...options })) };
  } finally {
    context.after(stop);
  }
}

/** Like `connected`, with a topic that has records in each partition. */
export async function withRecords(
  context: TestContext,
  partitions: number,
  records: number,
): Promise<Connected & { readonly topic: Topic<string> }> {
  const { cluster, quire, clock } = await connected(context);
  cluster.createTopic("t", partitions);
  const topic = quire.topic<string>("t", { serializer: text });
  for (let partition = 0; partition < partitions; partition++) {
    await topic.sendAll(
      Array.from({ length: records }, (_, at) => `${partition}:${at}`),
      { partition },
    );
  }
  return { cluster, quire, clock, topic };
}

/** Returns a promise, and the function that resolves it. */
export function gate(): { open: () => void; opened: Promise<void> } {
  const { promise: opened, resolve: open } = Promise.withResolvers<void>();
  return { open, opened };
}
