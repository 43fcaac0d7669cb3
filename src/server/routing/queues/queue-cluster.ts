import { countdown, ownCall } from "../../../base/call-context.ts";
import { QuireError } from "../../../base/errors.ts";
import { limits } from "../../../base/limits.ts";
import { plainHeader } from "../../../base/records/record-batch.ts";
import { routedByFor } from "../../../base/topics/key-routing.ts";
import { mayHaveLargeRecords } from "../../../base/topics/size-limits.ts";
import type { RecordCodec } from "../../../core/broker/formats/record-codec.ts";
import { ALLOCATION_MS } from "../../../core/broker/queues/limit-requester.ts";
import type { QueueCluster, ServedQueueCluster } from "../../../core/broker/queues/queues-port.ts";
import type { RelativeAnswer, RelativeKind, RelativeRequest } from "../../../core/broker/queues/relatives-port.ts";
import type { QueueGroupInfo } from "../../../core/cluster/queue-info.ts";
import { append } from "../append.ts";
import { placingAgain } from "../await-fence.ts";
import { noteSource } from "../note-source.ts";
import type { PlainRecord } from "../plain-record.ts";
import type { Routing } from "../routing.ts";
import { createTopic } from "../topics.ts";
import { askFlows } from "./flows.ts";
import { deadLetterRefusal, hasDefaultDeadLetters, scheduleRefusal } from "./queue-authors.ts";

const FLOWS_MS = 3_000;
const RELATIVES_MS = 3_000;
const WRITE_MS = 10_000;

/** Lets the queue groups of this broker reach the rest of the cluster. */
export const queueCluster = (
  routing: Routing,
  codec: RecordCodec,
  served: ServedQueueCluster | undefined,
): QueueCluster => ({
  async writeDeadLetters(group, origin, letters) {
    const refusal = deadLetterRefusal(routing, group);
    if (refusal !== undefined) throw refusal;
    const topic = group.settings.deadLetterTopic;
    if (routing.view.topic(topic) === undefined) await createDeadLetterTopic(routing, group);
    if (hasDefaultDeadLetters(group)) await noteSource(routing, topic, group.topic);
    const timestampMs = routing.time.now().latestMs;
    const body = Buffer.concat(letters.map((letter) => codec.encode({ ...letter, timestampDeltaMs: 0 })));
    const batch = {
      ...plainHeader(body, { recordCount: letters.length, baseTimestampMs: timestampMs, maxTimestampMs: timestampMs }),
      body,
    };
    const records = letters.map(
      ({ key, value, headers }): PlainRecord => ({
        ...(key && { key }),
        ...(value && { value }),
        headers,
        timestampMs,
      }),
    );
    const context = ownCall(countdown(routing.clock, WRITE_MS));
    // The partition of the jobs takes the place of a key's hash.
    await placingAgain(routing, context, () => {
      const info = routing.view.topic(topic) ?? { partitions: 1 };
      const routedBy = routedByFor(info, origin % info.partitions);
      return append(
        routing,
        { topic, partition: origin % routedBy, routedBy, acks: "quorum", batch, records },
        context,
      );
    });
    routing.traffic
      .logOf({ kind: "deadLetters", name: group.name, topic: group.topic, group: group.name })
      .wrote(topic, letters.length);
  },
  scheduleRefusal: (schedule) => scheduleRefusal(routing, schedule),
  askFlows: (request) => askFlows(routing, request, ownCall(countdown(routing.clock, FLOWS_MS))),
  askRelative<Kind extends RelativeKind>(typed: RelativeRequest<Kind>) {
    const request = typed as RelativeRequest;
    const timeoutMs = RELATIVES_MS + ("waitMs" in request ? request.waitMs : 0);
    const answer = routing.queueCalls.relatives({ request }, ownCall(countdown(routing.clock, timeoutMs)));
    return answer as Promise<RelativeAnswer<Kind>>;
  },
  served,
  requestPermits: (group, reports) =>
    routing.queueCalls.permits({ group, reports }, ownCall(countdown(routing.clock, ALLOCATION_MS / 2))),
  requestAllocations: (group, demands) =>
    routing.queueCalls.borrow({ group, demands }, ownCall(countdown(routing.clock, ALLOCATION_MS / 2))),
});

/**
 * Creates a topic with one partition that is as durable as the topic of the jobs, and accepts large records if that one
 * does.
 */
async function createDeadLetterTopic(routing: Routing, { topic, settings }: QueueGroupInfo): Promise<void> {
  const origin = routing.view.topic(topic);
  if (origin === undefined) return;
  const { replicas, writeQuorum, readQuorum } = origin;
  // A dead letter has more headers than its record.
  const sizes = mayHaveLargeRecords(origin.settings) ? { settings: { recordBytesMax: limits.largeRecordBytes } } : {};
  try {
    await createTopic(
      routing,
      { name: settings.deadLetterTopic, replicas, writeQuorum, readQuorum, ...sizes },
      ownCall(countdown(routing.clock, WRITE_MS)),
    );
  } catch (thrown) {
    if (!(thrown instanceof QuireError && thrown.reason === "TOPIC_ALREADY_EXISTS")) throw thrown;
  }
}
