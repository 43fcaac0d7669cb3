import { keyedWrites } from "../../../../base/connections/subscription-log.js";
import { QuireError } from "../../../../base/errors.js";
import { MIB } from "../../../../base/limits.js";
import { openPartitionsOf } from "../../../../base/topics/key-routing.js";
import { sizeLimitsFor } from "../../../../server/routing/encode-batch.js";
import type { PlainRecord } from "../../../../server/routing/plain-record.js";
import { type WrittenPart, write, writeBacklog } from "../../../../server/routing/streams/write.js";
import type { SessionCall } from "../../../../server/security/session-call.js";
import { findTopic } from "../route.js";
import type { Answer, Command } from "./command.js";
import { retrySendOf } from "./consume/failed-messages.js";
import { toUse } from "./consume/retry-topics.js";
import { delayedSendOf } from "./delays.js";
import type { Handler, Peer, RemotingEdge } from "./edge.js";
import { plainBody } from "./plain-body.js";
import { offsetMessageId, positionOf } from "./position.js";
import { isBatch, readBatch, readSend } from "./read-send.js";
import { recordOf, type Send, type SpecialSend, sendAnswer } from "./sent-message.js";
import { isPrepared, sendHalf } from "./transactions.js";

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

/** A refused send counts for the quota too. */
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
    answer = append(sending, send.topic, partition, messages.map(recordOf));
  } else {
    const special = own ?? specialSendOf(edge, send);
    answer = special?.(edge, send, call, peer) ?? append(sending, send.topic, send.partition, [recordOf(send.message)]);
  }
  peer.hold(writeBacklog(edge.routing, call));
  return body === command.body ? answer : countInflated(peer, body.length, answer);
}

const newInflated = () => ({ bytes: 0 });

/**
 * The request budget counts only the compressed size, and a send can wait in many places, for example for a new topic.
 * A connection therefore keeps at most `INFLATED_BYTES_MAX` and one more body.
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
  topic: string,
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
  if (records.length === 1) return sendAnswer(edge, { partition, offset });
  const ids = records.map((_, at) => offsetMessageId(edge.storeHost, positionOf({ partition, offset: offset + at })));
  return sendAnswer(edge, { partition, offset }, { msgId: ids.join() });
}
