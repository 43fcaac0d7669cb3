import type { QuireError } from "../../../../../src/base/errors.ts";
import { type JobOptions, NO_JOB_OPTIONS } from "../../../../../src/base/queues/job-options.ts";
import { defaultQueueSettings, type QueueSettings } from "../../../../../src/base/queues/queue-settings.ts";
import { plainHeader } from "../../../../../src/base/records/record-batch.ts";
import type { DataPlaneOptions } from "../../../../../src/core/broker/data-plane.ts";
import { answerRequest } from "../../../../../src/core/broker/queues/partition-requests.ts";
import type {
  LeaseDelivery,
  Outcome,
  QueueCluster,
  ServedQueueCluster,
  Taker,
} from "../../../../../src/core/broker/queues/queues-port.ts";
import { Queues } from "../../../../../src/core/cluster/metadata/queues.ts";
import { recordCodec } from "../../../../../src/node/record-codec.ts";
import type { AmqpMessage } from "../../../../../src/protocols/amqp/model/message.ts";
import { recordOfMessage } from "../../../../../src/protocols/amqp/model/message-record.ts";
import type { QueueRules } from "../../../../../src/protocols/amqp/model/topology.ts";
import { amqpQueuePolicy } from "../../../../../src/protocols/amqp/state/amqp-queue-policy.ts";
import { AT, fixture } from "../../../../core/broker/fixture.ts";
import { settle } from "../../../../support/fake-clock.ts";

const GROUP = 1;
const TURNS = 12;

function fakeConsumer() {
  const leases: LeaseDelivery[] = [];
  const consumer: Taker & { room: number } = {
    ...{ workerId: "consumer", description: "", leaseMs: 40_000_000, room: 0 },
    ...{ revoke() {}, remind() {}, waiting() {}, end() {} },
    reserve(jobs) {
      consumer.room -= jobs;
    },
    deliver(lease) {
      consumer.room -= lease.offsets.length;
      leases.push(lease);
    },
  };
  return { consumer, leases };
}

function fakeExchange() {
  /** The dead letters that the exchange has confirmed, as body and reason. */
  const letters: string[] = [];
  const target: { refusal: QuireError | undefined } = { refusal: undefined };
  const routeDeadLetters: ServedQueueCluster["routeDeadLetters"] = async (_queue, sent) => {
    const { refusal } = target;
    if (refusal === undefined) letters.push(...sent.map(({ record, reason }) => `${record.value} ${reason}`));
    return new Map(refusal && sent.map((_, position) => [position, refusal]));
  };
  return { letters, target, routeDeadLetters };
}

function bodiesOf({ records, offsets }: LeaseDelivery): string[] {
  const { ends } = recordCodec.layout(records, offsets.length);
  return offsets.map((_, at) => String(recordCodec.decode(records.subarray(ends[at - 1] ?? 0)).value));
}

/**
 * The group of an AMQP queue on a leader that commits at once, with a consumer that takes only what the test allows.
 */
export async function amqpGroup(rules: Partial<QueueRules>, options: Partial<DataPlaneOptions> = {}) {
  let queues = new Queues();
  const { letters, target, routeDeadLetters } = fakeExchange();
  const { dataPlane, view, replica, clock } = fixture({
    ...options,
    queues: () => queues,
    queuePolicies: { served: amqpQueuePolicy },
    queueCluster: () => ({ served: { routeDeadLetters } }) as QueueCluster,
  });
  const propose = replica.propose.bind(replica);
  replica.propose = (...proposal) => {
    propose(...proposal);
    Object.assign(replica.frames.at(-1) as object, { acceptedTimeMs: clock.wallMs() });
  };
  const pass = async (ms = 0, turns = TURNS): Promise<void> => {
    clock.advance(ms);
    for (let turn = 0; turn < turns; turn++) await settle();
  };
  /** Without rules, the metadata shows an ordinary group. */
  const configure = (
    changed: Partial<QueueRules> | undefined,
    paused = false,
    others: Partial<QueueSettings> = {},
  ): Promise<void> => {
    const own = {
      type: "classic",
      overflow: "drop-head",
      priorityMax: 0,
      singleActiveConsumer: false,
      ...changed,
    } as const;
    const settings = { ...defaultQueueSettings(AT.topic, "amqp"), paused, ...others };
    const group = {
      id: GROUP,
      topic: AT.topic,
      name: "amqp",
      latestPartitions: 0,
      settings,
      ...(changed && { amqp: { vhost: "/", name: "q", ownsTopic: true, rules: own } }),
    };
    const version = queues.version + 1;
    queues = new Queues();
    queues.restore({ queues: { nextId: GROUP + 1, version, groups: [group], schedules: [] } });
    view.changed();
    return pass();
  };
  await configure(rules);

  /** Resolves with the refusal of the batch, if any. */
  const offer = (
    bodies: readonly (string | AmqpMessage)[],
    options?: Partial<JobOptions>,
  ): Promise<Error | undefined> => {
    const records = bodies.map((each) =>
      typeof each === "string" ? { value: Buffer.from(each), headers: [] } : recordOfMessage(each),
    );
    const body = Buffer.concat(
      records.map((record) => recordCodec.encode({ key: undefined, ...record, timestampDeltaMs: 0 })),
    );
    const batch = { ...plainHeader(body, { recordCount: bodies.length, baseTimestampMs: 0, maxTimestampMs: 0 }), body };
    const jobs = options && bodies.map((_, position) => ({ position, options: { ...NO_JOB_OPTIONS, ...options } }));
    return new Promise((resolve) => {
      dataPlane.produce({ ...AT, acks: "quorum", timeoutMs: 10_000, batch, jobs }, (outcome) =>
        resolve(outcome instanceof Error ? outcome : undefined),
      );
    });
  };
  const publish = async (bodies: readonly string[], options?: Partial<JobOptions>): Promise<Error | undefined> => {
    const refusal = await offer(bodies, options);
    await pass();
    return refusal;
  };

  const { consumer, leases } = fakeConsumer();
  dataPlane.queues.queue(GROUP).attach(consumer);
  const dispatcher = () => dataPlane.queues.dispatcher(GROUP, 0);
  const giveRoom = (room: number): Promise<void> => {
    consumer.room = room;
    dataPlane.queues.queue(GROUP).offer(consumer);
    return pass();
  };
  return {
    ...{ letters, target, replica, clock, pass, configure, offer, publish, giveRoom, dispatcher },
    dataPlane,
    view,
    queue: () => dataPlane.queues.queue(GROUP),
    consumer,
    delivered: (): string[] => leases.flatMap(bodiesOf),
    /** Returns the bodies that the consumer gets with this much room. */
    async take(room: number): Promise<string[]> {
      const before = leases.length;
      await giveRoom(room);
      consumer.room = 0;
      await pass(200);
      return leases.slice(before).flatMap(bodiesOf);
    },
    /** Settles the last delivery of each offset. */
    async settle(outcome: Outcome, ...offsets: number[]): Promise<void> {
      for (const offset of offsets) {
        const { leaseId } = leases.findLast((lease) => lease.offsets.includes(offset)) as LeaseDelivery;
        dispatcher().leases.settle(
          { partition: 0, leaseId, offsets: [offset], outcome, error: "", delayMs: 0, progress: undefined },
          () => {},
          true,
        );
      }
      await pass();
    },
    async ready(): Promise<number> {
      const answer = await answerRequest(dispatcher(), { ...AT, kind: "count", group: GROUP, isUse: false });
      return (answer as { ready: number }).ready;
    },
    /** Lets the same replica begin another term, so that only the replicated state is left. */
    failOver(): Promise<void> {
      replica.term = (replica.term + 1) as typeof replica.term;
      replica.changed();
      view.changed({ all: true });
      return pass();
    },
  };
}
