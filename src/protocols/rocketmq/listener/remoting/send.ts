import { inflateSync } from "node:zlib";
import { keyedWrites } from "../../../../base/connections/subscription-log.ts";
import { QuireError } from "../../../../base/errors.ts";
import { MIB } from "../../../../base/limits.ts";
import { openPartitionsOf } from "../../../../base/topics/key-routing.ts";
import { sizeLimitsFor } from "../../../../server/routing/encode-batch.ts";
import type { PlainRecord } from "../../../../server/routing/plain-record.ts";
import { type WrittenPart, write, writeBacklog } from "../../../../server/routing/streams/write.ts";
import type { SessionCall } from "../../../../server/security/session-call.ts";
import { loadCodec } from "../../../../wire/compression/codecs.ts";
import { findTopic } from "../route.ts";
import { warnIgnored } from "../warn-ignored.ts";
import { type Answer, type Command, ResponseCode } from "./command.ts";
import { retrySendOf } from "./consume/failed-messages.ts";
import { toUse } from "./consume/retry-topics.ts";
import { delayedSendOf } from "./delays.ts";
import type { Handler, Peer, RemotingEdge } from "./edge.ts";
import { offsetMessageId, positionOf } from "./position.ts";
import { isBatch, isSpecial, readBatch, readSend } from "./read-send.ts";
import { RemotingRefusal } from "./refusal.ts";
import { expectReply } from "./replies.ts";
import { recordOf, type Send, type SpecialSend, sendAnswer } from "./sent-message.ts";
import { isPrepared, sendHalf } from "./transactions.ts";

const INFLATED_BYTES_MAX = 8 * MIB;

/** Returns the handler of a message that is not appended at once. Its topic exists, and the caller may write it. */
function specialSendOf(edge: RemotingEdge, { message }: Send): SpecialSend | undefined {
  if (isPrepared(message)) return sendHalf;
  return delayedSendOf(edge, message);
}

interface Sending {
  readonly edge: RemotingEdge;
  readonly command: Command;
  readonly call: SessionCall;
  readonly peer: Peer;
}

/**
 * The sends of a connection reach each queue in their order. The usual one is queued within this call, and any other
 * holds the connection until it is queued.
 */
export const sendMessage: Handler = (edge, command, call, peer) => {
  const sending = { edge, command, call, peer };
  try {
    const send = readSend(command, peer.address);
    const own = isBatch(command) ? undefined : retrySendOf(send.topic);
    const admitted =
      own === undefined ? admit(sending, send.topic) : call.require(toUse(edge, "write", send.topic, call));
    const body = admitted?.then(() => bodyOf(sending, send)) ?? bodyOf(sending, send);
    if (!(body instanceof Promise)) return begin(sending, send, body, own);
    // The object keeps the promise from waiting for the answer.
    const begun = body
      .then((plain) => ({ answer: begin(sending, send, plain, own) }))
      .catch((thrown: unknown) => ({ answer: refuse(sending, thrown) }));
    peer.hold(begun);
    return begun.then(({ answer }) => answer);
  } catch (thrown) {
    return refuse(sending, thrown);
  }
};

/** Only a writer may make the broker decompress, and only up to the limits of its topic. */
function admit({ edge, call }: Sending, topic: string): Promise<unknown> | undefined {
  const permitted = call.require([{ operation: "write", resource: "topic", name: topic }]);
  if (permitted !== undefined) return permitted.then(() => findTopic(edge, topic, call));
  return edge.routing.view.topic(topic) === undefined ? findTopic(edge, topic, call) : undefined;
}

const limitsOf = ({ routing: { view, writer } }: RemotingEdge, topic: string) =>
  sizeLimitsFor({ limits: writer.limits, view }, topic);

function bodyOf({ edge, command }: Sending, { topic, sysFlag }: Send): Buffer | Promise<Buffer> {
  if (sysFlag === 0) return command.body;
  const { recordBytesMax, batchBytesMax } = limitsOf(edge, topic);
  return plainBody(command.body, sysFlag, isBatch(command) ? batchBytesMax : recordBytesMax);
}

/** Refuses a send. A refused send counts for the quota too. */
async function refuse({ call, peer }: Sending, thrown: unknown): Promise<never> {
  const turn = call.turn({ requestsPerSecond: 1 });
  peer.hold(turn);
  await turn;
  throw thrown;
}

function begin(sending: Sending, given: Send, body: Buffer, own: SpecialSend | undefined): Promise<Answer> {
  const { edge, command, call, peer } = sending;
  const send = body === command.body ? given : { ...given, message: { ...given.message, body } };
  let answer: Promise<Answer>;
  if (isBatch(command)) {
    // A batch is atomic, and its answer names one queue.
    const topic = edge.routing.view.topic(send.topic);
    const partitions = topic === undefined ? 1 : openPartitionsOf(topic, topic.partitions);
    const partition = send.partition ?? Math.abs(send.message.bornMs) % partitions;
    const messages = readBatch(send.message, limitsOf(edge, send.topic).batchBytesMax);
    if (isSpecial(send.message.properties)) warnIgnored(edge, "a delay or TRAN_MSG on a whole batch", send.topic);
    answer = append(sending, send, partition, messages.map(recordOf));
  } else {
    if (own === undefined) expectReply(edge, send, peer);
    const special = own ?? specialSendOf(edge, send);
    answer = special?.(edge, send, call, peer) ?? append(sending, send, send.partition, [recordOf(send.message)]);
  }
  peer.hold(writeBacklog(edge.routing, call));
  return body === command.body ? answer : countInflated(peer, body.length, answer);
}

const newInflated = () => ({ bytes: 0 });

/**
 * Counts the memory of a decompressed body. The request budget counts only the compressed size, and a send can wait in
 * many places, for example for a new topic. A connection therefore keeps at most `INFLATED_BYTES_MAX` and one more
 * body.
 */
function countInflated(peer: Peer, bytes: number, answer: Promise<Answer>): Promise<Answer> {
  const inflated = peer.state(newInflated);
  inflated.bytes += bytes;
  const counted = answer.finally(() => {
    inflated.bytes -= bytes;
  });
  if (inflated.bytes > INFLATED_BYTES_MAX) peer.hold(counted);
  return counted;
}

async function append(
  { edge, call }: Sending,
  { topic, message }: Send,
  chosen: number | undefined,
  records: readonly PlainRecord[],
): Promise<Answer> {
  const parts = await write(edge.routing, topic, records, call, {
    partition: chosen,
    sharesRounds: records.length === 1,
    endsIfStranded: true,
  });
  const { partition, outcome } = parts[0] as WrittenPart;
  if (outcome instanceof QuireError) throw outcome;
  // A producer chooses its queue, perhaps by a key that the message does not contain.
  if (chosen !== undefined) call.subscriptions?.touch(keyedWrites(topic));
  const offset = outcome.baseOffset;
  if (records.length === 1) return sendAnswer(edge, message, { partition, offset });
  const ids = records.map((_, at) => offsetMessageId(edge.storeHost, positionOf({ partition, offset: offset + at })));
  return sendAnswer(edge, message, { partition, offset }, { msgId: ids.join() });
}

const COMPRESSED = 1;
/** By bits 8 to 10 of the system flag. Clients before 4.9.4 set none of them. */
const CODECS = ["zlib", "lz4", "zstd", "zlib"] as const;
/** Java compresses from 4 KiB. Node would allocate 16 KiB for each body. */
const CHUNK_BYTES_MIN = 4_096;

/**
 * Returns the body as other protocols must read it. Only lz4 and zstd need a promise. The caller checks the size of a
 * body that is not compressed.
 *
 * @throws RemotingRefusal MESSAGE_ILLEGAL
 */
export function plainBody(body: Buffer, sysFlag: number, bytesMax: number): Buffer | Promise<Buffer> {
  if ((sysFlag & COMPRESSED) === 0) return body;
  const codec = CODECS[(sysFlag >> 8) & 7];
  const refuse = (thrown: unknown): never => {
    if (thrown instanceof QuireError) throw thrown;
    throw new RemotingRefusal(
      ResponseCode.MESSAGE_ILLEGAL,
      `the body is damaged, or has more than ${bytesMax} bytes after decompression (${(thrown as Error).message}); ` +
        "for larger messages, raise produce.recordBytesMax, or the topic's own limit",
    );
  };
  if (codec === undefined)
    throw new RemotingRefusal(ResponseCode.MESSAGE_ILLEGAL, "the compression is unknown; use ZLIB, LZ4 or ZSTD");
  if (codec !== "zlib")
    return loadCodec(codec)
      .then(({ uncompress }) => uncompress(body, bytesMax))
      .catch(refuse);
  try {
    const chunkSize = Math.max(CHUNK_BYTES_MIN, Math.min(4 * body.length, bytesMax));
    return inflateSync(body, { maxOutputLength: bytesMax, chunkSize });
  } catch (thrown) {
    return refuse(thrown);
  }
}
