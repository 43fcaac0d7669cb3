/**
 * Turns `x-stream-offset` into offsets. They are fixed before `basic.consume-ok`, so that `next` includes every message
 * that is published after it.
 */

import { type CallContext, countdown, ownCall } from "../../../base/call-context.ts";
import { QuireError } from "../../../base/errors.ts";
import { topicNotFound } from "../../../base/refusals.ts";
import { ancestorsOf } from "../../../base/topics/growth.ts";
import type { Position } from "../../../core/broker/data-plane-port.ts";
import { listOffsets } from "../../../server/routing/list-offsets.ts";
import { amqpLimits } from "../model/amqp-limits.ts";
import { describeObject, preconditionFailed } from "../model/amqp-refusals.ts";
import { type FieldTable, fieldOf, integerOf } from "../model/field-table.ts";
import { intervalMsOf } from "../model/interval.ts";
import type { StoredQueueInfo } from "../model/topology.ts";
import type { AmqpRouting } from "./amqp-routing.ts";

export interface StreamStart {
  /** An offset that the partition has, or its end. */
  readonly readFrom: number;
  /** The first offset that the consumer wants. It may be beyond the end. */
  readonly deliverFrom: number;
}

/** Returns the start in each partition. @throws QuireError PRECONDITION_FAILED, TOPIC_NOT_FOUND */
export async function startsOf(
  routing: AmqpRouting,
  stream: StoredQueueInfo,
  consumerArguments: FieldTable,
  call: CallContext,
): Promise<StreamStart[]> {
  const field = fieldOf(consumerArguments, "x-stream-offset");
  const text = field === undefined ? "next" : field.type === "S" ? field.value.toString() : "";
  const given = integerOf(field);
  const ageMs = intervalMsOf(text);
  const at = async (position: Position) =>
    (await offsetsAt(routing, stream.topic, position, call)).map((offset) => ({
      readFrom: offset,
      deliverFrom: offset,
    }));
  const since = (timeMs: number) =>
    at({ kind: "timestamp", timestampMs: Math.min(Math.max(0, timeMs), Number.MAX_SAFE_INTEGER) });
  if (text === "first") return at({ kind: "earliest" });
  if (text === "next") return at({ kind: "latest" });
  if (field?.type === "T") return since(Number(field.value) * 1_000);
  if (ageMs !== undefined) return since(routing.time.now().latestMs - ageMs);
  if (text !== "last" && given === undefined) {
    const expected = "expected first, last, next, an offset, a timestamp, or an interval such as 7D";
    throw preconditionFailed(
      `invalid arg 'x-stream-offset' for ${describeObject("queue", stream)}: ${expected}`,
      stream,
    );
  }
  return (await offsetRanges(routing, stream.topic, call)).map(({ earliest, latest }, partition) => {
    // A consumer that resumes before a fence has seen nothing of the partitions behind it.
    const ancestors = ancestorsOf(routing.view.topic(stream.topic) ?? {}, partition);
    const isUnseen = given !== undefined && ancestors.some(({ fence }) => given <= (fence ?? given));
    const deliverFrom = isUnseen ? earliest : Math.max(earliest, given ?? latest - 1);
    return { readFrom: Math.min(deliverFrom, latest), deliverFrom };
  });
}

export async function offsetRanges(
  routing: AmqpRouting,
  topic: string,
  call: CallContext,
): Promise<{ readonly earliest: number; readonly latest: number }[]> {
  const [starts, ends] = await Promise.all([
    offsetsAt(routing, topic, { kind: "earliest" }, call),
    offsetsAt(routing, topic, { kind: "latest" }, call),
  ]);
  return starts.map((earliest, partition) => ({ earliest, latest: Math.max(earliest, ends[partition] ?? 0) }));
}

/** Returns one offset for each partition. */
export async function offsetsAt(
  routing: AmqpRouting,
  topic: string,
  position: Position,
  call: CallContext,
): Promise<number[]> {
  const queries = routing.view.topic(topic)?.assignments.map(({ partition }) => ({ topic, partition, position }));
  if (queries === undefined) throw topicNotFound(topic);
  const remainingMs = countdown(routing.clock, Math.min(call.remainingMs(), amqpLimits.streamLookupMs));
  // The caller's rules concern the queue, so the leader must not check them for the topic.
  const outcomes = await listOffsets(routing, queries, ownCall(remainingMs, call.signal));
  return outcomes.map((outcome) => {
    if (outcome instanceof QuireError) throw outcome;
    return outcome.offset;
  });
}
