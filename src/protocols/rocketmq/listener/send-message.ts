import { QuireError, toQuireError } from "../../../base/errors.ts";
import { sizeLimitsFor } from "../../../server/routing/encode-batch.ts";
import type { PlainRecord } from "../../../server/routing/plain-record.ts";
import { type WrittenPart, write } from "../../../server/routing/streams/write.ts";
import type { SessionCall } from "../../../server/security/session-call.ts";
import { hold } from "../service/delays/hold.ts";
import type { RocketmqRouting } from "../service/rocketmq-routing.ts";
import type { UnaryHandler } from "./edge.ts";
import { recordOf } from "./message-record.ts";
import { type Init, type Message, MessageType, type SendMessageResponse, type SendResultEntry } from "./messages.ts";
import { topicOf } from "./names.ts";
import { recallHandleOf } from "./recall.ts";
import { findTopic } from "./route.ts";
import { Code, OK, Refusal, statusOf } from "./status.ts";
import { sendHalf } from "./transactions.ts";

/** The response has an entry for each message, and must fit into the 4 MiB of gRPC even if all have an error. */
const MESSAGES_MAX = 4_096;

type StoredPart = Omit<WrittenPart, "partition"> & { readonly partition: number | "held" };

const isDelayed = ({ job }: PlainRecord): boolean => (job?.deliverAtMs ?? 0) > 0;
const isHalf = ({ systemProperties }: Message): boolean => systemProperties?.messageType === MessageType.TRANSACTION;

/**
 * One bad message refuses the whole request. The client's queue is ignored, because each language hashes message groups
 * differently.
 */
export const sendMessage: UnaryHandler<"SendMessage"> = async (edge, { messages }, call) => {
  const { routing } = edge;
  let topic: string;
  let records: PlainRecord[];
  try {
    topic = commonTopic(messages);
    // Only a writer may make the broker decompress, and only up to the limits of its topic.
    await call.require([{ operation: "write", resource: "topic", name: topic }]);
    if (routing.view.topic(topic) === undefined) await findTopic(edge, topic, call);
    records = recordsOf(routing, topic, messages);
  } catch (thrown) {
    await call.turn({ requestsPerSecond: 1 });
    throw thrown;
  }
  const half = messages.find(isHalf);
  if (half === undefined) return responseOf(await store(routing, topic, records, call), messages, records);
  const transactionId = await sendHalf(edge, topic, records[0] as PlainRecord, half, call);
  return { entries: [{ status: OK, messageId: half.systemProperties?.messageId, transactionId }] };
};

/** Remoting consumers would get a delayed job at once, so it waits in the companion while the topic has any. */
function store(
  routing: RocketmqRouting,
  topic: string,
  records: readonly PlainRecord[],
  call: SessionCall,
): Promise<readonly StoredPart[]> {
  if (!routing.remotingTopics.has(topic) || !records.some(isDelayed))
    return write(routing, topic, records, call, { sharesRounds: records.length === 1, endsIfStranded: true });
  const storeSome = async (areDelayed: boolean): Promise<StoredPart[]> => {
    const positions = records.flatMap((record, position) => (isDelayed(record) === areDelayed ? position : []));
    const some = records.filter((record) => isDelayed(record) === areDelayed);
    if (some.length === 0) return [];
    try {
      if (areDelayed) return [{ partition: "held", positions, outcome: await hold(routing, topic, some, call) }];
      const parts = await write(routing, topic, some, call, { endsIfStranded: true });
      return parts.map((part) => ({ ...part, positions: part.positions.map((at) => positions[at] as number) }));
    } catch (thrown) {
      return [{ partition: "held", positions, outcome: toQuireError(thrown) }];
    }
  };
  return Promise.all([storeSome(true), storeSome(false)]).then((parts) => parts.flat());
}

function commonTopic(messages: readonly Message[]): string {
  const { length } = messages;
  if (length === 0 || length > MESSAGES_MAX) {
    throw new Refusal(
      length === 0 ? Code.MESSAGE_CORRUPTED : Code.PAYLOAD_TOO_LARGE,
      `the request has ${length} messages; send 1 to ${MESSAGES_MAX}`,
    );
  }
  const topic = topicOf(messages[0]?.topic);
  if (length === 1) return topic;
  if (messages.some(isHalf))
    throw new Refusal(Code.BAD_REQUEST, "a batch contains a transactional message; send that message alone");
  const other = messages.find((message) => topicOf(message.topic) !== topic);
  if (other === undefined) return topic;
  throw new Refusal(
    Code.MESSAGE_CORRUPTED,
    `a batch has messages for ${topic} and ${topicOf(other.topic)}; send one batch for each topic`,
  );
}

function recordsOf(
  { view, writer, time }: RocketmqRouting,
  topic: string,
  messages: readonly Message[],
): PlainRecord[] {
  const { recordBytesMax, batchBytesMax } = sizeLimitsFor({ limits: writer.limits, view }, topic);
  const options = { nowMs: time.now().latestMs, bodyBytesMax: recordBytesMax };
  let bytes = 0;
  return messages.map((message) => {
    const record = recordOf(message, options);
    bytes += record.value?.length ?? 0;
    if (bytes <= batchBytesMax) return record;
    throw new Refusal(
      Code.PAYLOAD_TOO_LARGE,
      `the bodies take more than ${batchBytesMax} bytes (produce.batchBytesMax); send fewer messages at a time`,
    );
  });
}

function responseOf(
  parts: readonly StoredPart[],
  messages: readonly Message[],
  records: readonly PlainRecord[],
): SendMessageResponse {
  const failed = parts.filter(({ outcome }) => outcome instanceof QuireError);
  if (failed.length === parts.length) throw failed[0]?.outcome;
  const entries: Init<SendResultEntry>[] = new Array(messages.length);
  for (const { partition, positions, outcome } of parts) {
    positions.forEach((position, at) => {
      const messageId = messages[position]?.systemProperties?.messageId;
      if (outcome instanceof QuireError) entries[position] = { status: statusOf(outcome), messageId };
      else
        entries[position] = {
          status: OK,
          messageId,
          // As in RocketMQ, although there is no transaction.
          transactionId: messageId,
          offset: outcome.baseOffset + at,
          recallHandle: recallHandleOf(partition, records[position]?.job),
        };
    });
  }
  return {
    status:
      failed.length === 0
        ? OK
        : { code: Code.MULTIPLE_RESULTS, message: "some messages have failed; see the status of each entry" },
    entries,
  };
}
