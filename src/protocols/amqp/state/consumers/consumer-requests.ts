/** Answers the requests for one partition of an AMQP queue. Each sees everything that was confirmed before it. */

import { unreachable } from "../../../../base/assert.ts";
import type { QuireError } from "../../../../base/errors.ts";
import { queueLimits } from "../../../../base/limits.ts";
import type { Dispatcher } from "../../../../core/broker/queues/dispatch/dispatcher.ts";
import { LeaseDraft } from "../../../../core/broker/queues/dispatch/lease-draft.ts";
import { notReady } from "../../../../core/broker/queues/dispatch/not-ready.ts";
import type {
  ConsumerRequests,
  PartitionAnswer,
  PartitionRequest,
} from "../../../../core/broker/queues/queues-port.ts";
import { readableOffset } from "../../../../core/broker/readable-range.ts";
import { amqpLimits } from "../../model/amqp-limits.ts";
import type { Consumers } from "./consumers.ts";

const MARKER_LOOK_MS = 4;

export async function answerConsumerRequest(
  dispatcher: Dispatcher,
  consumers: Consumers,
  request: PartitionRequest<keyof ConsumerRequests>,
): Promise<PartitionAnswer<keyof ConsumerRequests>> {
  switch (request.kind) {
    case "join":
      use(dispatcher, consumers);
      return await consumers.join(request.worker, request);
    case "leave":
      await consumers.leave(request.worker, request.isFinal === true);
      return null;
    case "count":
      if (request.isUse) use(dispatcher, consumers);
      return await count(dispatcher, consumers);
    case "close":
      return await consumers.closer.decide(request, () => count(dispatcher, consumers));
    case "get":
      use(dispatcher, consumers);
      await awaitMarkers(dispatcher);
      if (consumers.fenced !== undefined)
        return await consumers.fenced.forGetter(() => get(dispatcher, consumers, request));
      return await get(dispatcher, consumers, request);
    case "purge":
      await awaitMarkers(dispatcher);
      await catchUp(dispatcher, consumers);
      if (consumers.limits?.hasUnproposedLetters)
        throw notReady(
          dispatcher,
          `cannot be purged while over ${amqpLimits.dyingMessages} dead letters wait for a target`,
        );
      return await dispatcher.leases.drain();
    case "owed-letters": {
      await dispatcher.partition.replica.readIndex();
      await catchUp(dispatcher, consumers);
      const end = request.end ?? dispatcher.partition.replica.highWatermark;
      return { end, count: (await consumers.limits?.countOwedLetters(end)) ?? 0 };
    }
    default:
      return unreachable(request);
  }
}

/** A queue whose dead letters are blocked may stay for long, so a use keeps it instead of waiting for its deletion. */
function use(dispatcher: Dispatcher, { expiry, closer, limits }: Consumers): void {
  if (closer.isClosing) throw notReady(dispatcher, "may be about to be deleted");
  if (expiry.isDeleting || (expiry.isAbandoned && limits?.isBlocked !== true))
    throw notReady(dispatcher, "is being deleted");
  expiry.touch();
}

function checkOpen(dispatcher: Dispatcher): void {
  if (dispatcher.isClosed) throw notReady(dispatcher, "has ended on this broker");
}

/**
 * A transaction is confirmed before its markers are written. One that is still open delays the request only for a
 * bounded time.
 */
async function awaitMarkers({ partition, state }: Dispatcher): Promise<void> {
  const { replica, services } = partition;
  const end = replica.highWatermark;
  const held = state.held.list(0, queueLimits.jobsAtOnce);
  const isOpen = (): boolean => readableOffset(replica) < end || held.some((offset) => state.held.has(offset));
  for (let leftMs = amqpLimits.markerWaitMs; leftMs > 0 && partition.isLed && isOpen(); leftMs -= MARKER_LOOK_MS) {
    await new Promise<void>((resolve) => services.clock.after(MARKER_LOOK_MS, resolve));
  }
}

/** Waits for the messages that are on their way back into the queue, or out of it. */
async function catchUp(dispatcher: Dispatcher, { limits }: Consumers): Promise<void> {
  const { leases, partition } = dispatcher;
  const { clock, deadlines } = partition.services;
  const endMs = clock.monotonicMs() + amqpLimits.getWaitMs;
  const late = (): QuireError => notReady(dispatcher, "is still looking for expired messages");
  await leases.returned();
  while (limits?.isBehind === true)
    await deadlines.within<void>(endMs - clock.monotonicMs(), late, (resolve) => limits.whenCaughtUp(resolve));
  checkOpen(dispatcher);
}

async function count(dispatcher: Dispatcher, consumers: Consumers): Promise<PartitionAnswer<"count">> {
  await dispatcher.partition.replica.readIndex();
  await awaitMarkers(dispatcher);
  await catchUp(dispatcher, consumers);
  const readyBytes = consumers.limits?.readyBytes;
  return {
    ...(readyBytes !== undefined && { readyBytes }),
    ready: await countReady(dispatcher, consumers),
    unacknowledged: dispatcher.leases.running,
    consumers: consumers.count,
  };
}

async function countReady({ partition, state, leases, counter }: Dispatcher, { limits }: Consumers): Promise<number> {
  // Without marks no message is delayed, and the count needs no read.
  const { delayed = 0, retrying = 0 } = partition.state.marks.offsets.size === 0 ? {} : await counter.count();
  // The counter's own number may be older than `leaving`.
  const waiting =
    state.countUnfinished(0, partition.replica.highWatermark) -
    state.leased.size -
    state.tried.dying -
    delayed -
    retrying;
  return Math.max(0, waiting - leases.granting.size - (limits?.leaving ?? 0));
}

/** The message travels on the worker's stream like any other, beyond its credit. */
async function get(
  dispatcher: Dispatcher,
  consumers: Consumers,
  { worker, countMax = 1 }: Parameters<ConsumerRequests["get"]>[0],
): Promise<PartitionAnswer<"get">> {
  const { partition, group } = dispatcher;
  const { clock, deadlines } = partition.services;
  const endMs = clock.monotonicMs() + amqpLimits.getWaitMs;
  const late = (): QuireError =>
    notReady(dispatcher, `has handed out no message for ${amqpLimits.getWaitMs} ms, although it may have some`);
  // The waitlists may lack a message of a higher priority that was confirmed in this turn.
  dispatcher.advance();
  for (let isConfirmed = false; ;) {
    await catchUp(dispatcher, consumers);
    const taker = group.takerOf(worker);
    if (taker === undefined) throw notReady(dispatcher, `has no stream of ${worker}`);
    const draft = new LeaseDraft();
    if (dispatcher.pick(draft, countMax) > 0) {
      dispatcher.grant(draft, taker);
      return { remaining: await countReady(dispatcher, consumers) };
    }
    if (dispatcher.isEmpty) {
      if (isConfirmed) return null;
      // A replaced leader lacks the newest messages.
      await partition.replica.readIndex();
      isConfirmed = true;
    } else {
      if (clock.monotonicMs() >= endMs) throw late();
      if (dispatcher.available > 0) dispatcher.wake();
      await deadlines.within<void>(endMs - clock.monotonicMs(), late, (resolve) => consumers.afterAdvance(resolve));
    }
  }
}
