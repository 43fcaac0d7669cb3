import { countdown, ownCall } from "../../../base/call-context.js";
import { QuireError } from "../../../base/errors.js";
import { limits } from "../../../base/limits.js";
import { plainHeader } from "../../../base/records/record-batch.js";
import { mayHaveLargeRecords } from "../../../base/topics/size-limits.js";
import type { RecordCodec } from "../../../core/broker/formats/record-codec.js";
import { LOAN_MS } from "../../../core/broker/queues/limit-borrower.js";
import type { QueueCluster } from "../../../core/broker/queues/queues-port.js";
import type { QueueGroupInfo } from "../../../core/cluster/queue-info.js";
import { describeObject } from "../../../protocols/amqp/model/amqp-refusals.js";
import { messageOfRecord } from "../../../protocols/amqp/model/message-record.js";
import { sendDeadLetters } from "../../../protocols/amqp/service/dead-letters/send-dead-letters.js";
import { append, type PlainRecord } from "../append.js";
import type { Routing } from "../routing.js";
import { ownSessionCall } from "../streams/own-session-call.js";
import { createTopic } from "../topics.js";
import { askFlows } from "./flows.js";
import { askController } from "./peer-requests.js";
import { deadLetterRefusal, scheduleRefusal } from "./queue-authors.js";

const FLOWS_MS = 3_000;
const WRITE_MS = 10_000;

/** Lets the queue groups of this broker reach the rest of the cluster. */
export const queueCluster = (routing: Routing, codec: RecordCodec): QueueCluster => ({
  async writeDeadLetters(group, origin, letters) {
    const refusal = deadLetterRefusal(routing, group);
    if (refusal !== undefined) throw refusal;
    const topic = group.settings.deadLetterTopic;
    if (routing.view.topic(topic) === undefined) await createDeadLetterTopic(routing, group);
    const timestampMs = routing.time.now().latestMs;
    const body = Buffer.concat(letters.map((letter) => codec.encode({ ...letter, timestampDeltaMs: 0 })));
    const batch = { ...plainHeader(body, { recordCount: letters.length, baseTimestampMs: timestampMs, maxTimestampMs: timestampMs }), body };
    const records = letters.map(({ key, value, headers }): PlainRecord => ({ ...(key && { key }), ...(value && { value }), headers, timestampMs }));
    const partition = origin % (routing.view.topic(topic)?.partitions ?? 1);
    await append(routing, { topic, partition, acks: "quorum", batch, records }, ownCall(countdown(routing.clock, WRITE_MS)));
  },
  scheduleRefusal: (schedule) => scheduleRefusal(routing, schedule),
  askFlows: (request) => askFlows(routing, request, ownCall(countdown(routing.clock, FLOWS_MS))),
  async awaitDeadLetters({ amqp }) {
    return (await (amqp && routing.amqp.topology.queue(amqp))?.awaitDeadLetters?.(ownSessionCall())) ?? true;
  },
  async expireQueue({ id, topic }) {
    const queue = routing.view.amqp.queuesOfTopic(topic).find(({ group }) => group === id);
    const call = { ...ownSessionCall(), remainingMs: countdown(routing.clock, WRITE_MS) };
    if (queue !== undefined) await routing.amqp.topology.deleteQueue(queue, { ifUnused: false, ifEmpty: false, id: queue.id }, { call, connection: undefined });
  },
  async deleteClosedQueue({ id, topic }, closure) {
    const queue = routing.view.amqp.queuesOfTopic(topic).find(({ group }) => group === id);
    const call = { ...ownSessionCall(), remainingMs: countdown(routing.clock, WRITE_MS) };
    if (queue !== undefined)
      await routing.amqp.topology.deleteQueue(queue, { ifUnused: false, ifEmpty: false, id: queue.id, closure }, { call, connection: undefined });
  },
  async routeDeadLetters(served, letters) {
    // The route and its authors must be of one version of the metadata, which may have changed while the letters were read.
    const queue = routing.view.amqp.queue(served);
    if (queue?.rules.deadLetterExchange === undefined)
      throw new QuireError("NOT_READY", `the dead-letter route of ${describeObject("queue", served)} has changed`);
    const dying = letters.map(({ record, reason, reached }) => ({ message: messageOfRecord(record, queue.name), reason, reached }));
    return await sendDeadLetters(routing, queue, queue.rules, dying);
  },
  borrowPermits: (group, reports) => askController(routing, { kind: "permits", group, reports }, ownCall(countdown(routing.clock, LOAN_MS / 2))),
  borrow: (group, demands) => askController(routing, { kind: "borrow", group, demands }, ownCall(countdown(routing.clock, LOAN_MS / 2))),
});

/** Creates a topic with one partition that is as durable as the topic of the jobs, and accepts large records if that one does. */
async function createDeadLetterTopic(routing: Routing, { topic, settings }: QueueGroupInfo): Promise<void> {
  const origin = routing.view.topic(topic);
  if (origin === undefined) return;
  const { replicas, writeQuorum, readQuorum } = origin;
  // A dead letter has more headers than its record.
  const sizes = mayHaveLargeRecords(origin.settings) ? { settings: { recordBytesMax: limits.largeRecordBytes } } : {};
  try {
    await createTopic(routing, { name: settings.deadLetterTopic, replicas, writeQuorum, readQuorum, ...sizes }, ownCall(countdown(routing.clock, WRITE_MS)));
  } catch (thrown) {
    if (!(thrown instanceof QuireError && thrown.reason === "TOPIC_ALREADY_EXISTS")) throw thrown;
  }
}
