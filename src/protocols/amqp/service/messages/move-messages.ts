/**
 * One step of a move of messages between two queues. A move is a series of short requests, and no broker remembers it.
 * Its caller shows the progress, and stops it by sending no further request.
 *
 * A move uses `basic.get` and not a consumer. The end of a consumer deletes an auto-delete queue, and a single active
 * consumer would leave the move without messages. Each get of a stored queue costs a commit, so it asks for a
 * whole lease.
 *
 * A moved message keeps its exchange and routing key, unlike with RabbitMQ's shovel. A dead letter that is moved back
 * and fails again thus takes the same route. The move needs write on the destination, like a binding, because the key
 * is not the queue's name.
 */

import { onQueue } from "../../../../base/access/scoped-rule-names.ts";
import { countdown } from "../../../../base/call-context.ts";
import { QuireError } from "../../../../base/errors.ts";
import { onCluster } from "../../../../server/routing/needs.ts";
import type { SessionCall } from "../../../../server/security/session-call.ts";
import { amqpLimits } from "../../model/amqp-limits.ts";
import { onExchange } from "../../model/amqp-permissions.ts";
import { amqpQueueNotFound, describeObject, preconditionFailed } from "../../model/amqp-refusals.ts";
import { withoutField } from "../../model/field-table.ts";
import type { AmqpMessage } from "../../model/message.ts";
import { messageBytes } from "../../model/message-bytes.ts";
import type { AmqpName } from "../../model/topology.ts";
import { amqpOf } from "../../state/local-amqp.ts";
import type { AmqpQueue, Delivery } from "../amqp-queue.ts";
import type { AmqpRouting } from "../amqp-routing.ts";
import { usageOf } from "../publish.ts";
import { mayImpersonate } from "../rights/may-impersonate.ts";
import { publisherRefusal } from "../rights/publisher-refusal.ts";
import { onTopicOf } from "../rights/route-needs.ts";
import { type Taker, withGetter } from "./get-messages.ts";

const UNLIMITED = Number.POSITIVE_INFINITY;

interface Move {
  readonly routing: AmqpRouting;
  readonly call: SessionCall;
  readonly source: AmqpQueue;
  readonly target: AmqpQueue;
}

interface Stop {
  /** Whether the source has no further ready message. */
  readonly isDrained?: boolean;
  /** Why the next message stays in the source. */
  readonly refusal?: string | undefined;
}

/** Checks the permissions, and finds both queues. @throws QuireError QUEUE_NOT_FOUND, PRECONDITION_FAILED */
export async function prepareMove(
  routing: AmqpRouting,
  from: AmqpName,
  destination: string,
  call: SessionCall,
): Promise<Move> {
  const { topology } = routing.amqp;
  const by = { call, connection: undefined };
  const to = { vhost: from.vhost, name: destination };
  await call.require([onQueue("read", from), onQueue("write", to), onExchange("write", { ...to, name: "" })]);
  if (destination === from.name)
    throw preconditionFailed(`${describeObject("queue", from)} is its own destination; choose another queue`, from);
  const source = await topology.useQueue(from, "read", by);
  const target = await topology.useQueue(to, "describe", by);
  await call.require(onTopicOf(amqpOf(routing.view), "write", to));
  if (source.topic !== undefined && source.topic === target.topic) {
    const problem = `${describeObject("queue", from)} and its destination read the same topic`;
    throw preconditionFailed(`${problem}, so each moved message would return to it; choose another queue`, from);
  }
  return { routing, call, source, target };
}

/**
 * Moves at most `count` messages. It takes fewer if they are large or slow. A message is acknowledged only after the
 * destination has confirmed it, so a failure may duplicate the messages of one request, but loses none.
 */
export async function moveMessages(move: Move, count: number): Promise<Stop & { readonly moved: number }> {
  const { routing, call, source, target } = move;
  const room = await roomOf(move);
  if (typeof room === "string") return { moved: 0, refusal: room };
  let moved = 0;
  try {
    return await withGetter(source, call, async (taker) => {
      const taken = new Map<Delivery, AmqpMessage>();
      const stop = await take(move, taker, taken, { ...room, count: Math.min(count, room.count) });
      if (taken.size === 0) return { ...stop, moved };
      const refusals = await target.publish(
        Array.from(taken.values(), (message) => ({ message, delayMs: 0 })),
        call,
      );
      // A deleted queue confirms every message.
      if (routing.amqp.topology.queue(target.spec) !== target)
        return { moved, refusal: amqpQueueNotFound(target.spec).message };
      const confirmed = [...taken.keys()].filter((_, at) => !refusals.has(at));
      moved = confirmed.length;
      await taker.settle(confirmed, "ack");
      const [refused] = refusals.values();
      return { ...(refused === undefined ? stop : { refusal: refused.message }), moved };
    });
  } catch (thrown) {
    if (moved === 0 || !(thrown instanceof QuireError)) throw thrown;
    // An error would hide that the destination has the messages.
    const problem = `${describeObject("queue", source.spec)} has not confirmed their removal (${thrown.reason})`;
    return { moved, refusal: `the last ${moved} of the moved messages may be in both queues, because ${problem}` };
  }
}

/**
 * The messages, and the bytes of their bodies, that the target takes without dropping or dead-lettering any. Other
 * publishers can still take this room meanwhile.
 */
interface Room {
  readonly count: number;
  readonly bytes: number;
}

/** Returns a refusal if the target has no room. */
async function roomOf({ target, call }: Move): Promise<Room | string> {
  const { lengthMax, lengthBytesMax, overflow } = target.rules;
  if (target.kind === "stream" || (lengthMax ?? lengthBytesMax) === undefined)
    return { count: UNLIMITED, bytes: UNLIMITED };
  const { ready, readyBytes } = await target.count(call);
  const count = (lengthMax ?? UNLIMITED) - ready;
  if (count <= 0) return noRoom(target, `max-length of ${lengthMax}`);
  if (lengthBytesMax !== undefined && readyBytes === undefined && overflow !== "reject-publish")
    return `${describeObject("queue", target.spec)} has max-length-bytes, and its size is not known yet; try again`;
  return { count, bytes: (lengthBytesMax ?? UNLIMITED) - (readyBytes ?? 0) };
}

const noRoom = ({ spec }: AmqpQueue, limit: string): string =>
  `the next message would take ${describeObject("queue", spec)} beyond its ${limit}; ` +
  "raise the limit, or wait for its consumers";

/** @param taken gets the deliveries that may move, with their messages for the target */
async function take(move: Move, taker: Taker, taken: Map<Delivery, AmqpMessage>, room: Room): Promise<Stop> {
  const { routing, call, source, target } = move;
  const leftMs = countdown(routing.clock, amqpLimits.moveMs);
  let bytes = 0;
  let bodyBytes = 0;
  do {
    const got = await taker.next(room.count - taken.size);
    if (got === undefined) return { isDrained: true };
    const message = messageToMove(source, got.delivery);
    bodyBytes += message.body.length;
    if (bodyBytes > room.bytes)
      return { refusal: noRoom(target, `max-length-bytes of ${target.rules.lengthBytesMax}`) };
    const refusal = refusalOf(move, message);
    if (refusal !== undefined) return { refusal };
    await call.turn(usageOf(message));
    taken.set(got.delivery, message);
    bytes += messageBytes(message);
  } while (taken.size < room.count && bytes < amqpLimits.moveBytes && leftMs() > 0);
  return {};
}

/**
 * The count of deliveries belongs to the source. A moved dead letter counts as published by a client, because its next
 * death could otherwise be taken for a cycle, and discard it.
 */
function messageToMove({ rules }: AmqpQueue, { message, redelivered }: Delivery): AmqpMessage {
  const { isDeadLetter: _, ...moved } = message;
  const { headers } = moved.properties;
  if (!redelivered || rules.type !== "quorum" || headers === undefined) return moved;
  return { ...moved, properties: { ...moved.properties, headers: withoutField(headers, "x-delivery-count") } };
}

function refusalOf({ routing, call, target }: Move, message: AmqpMessage): string | undefined {
  const { permissions, caller } = call;
  if (message.isShortened === true)
    return "the next message is a record whose key or header names AMQP cannot carry; copy it with a Quire client";
  const { userId } = message.properties;
  // Consumers trust `user-id`. A caller who may alter the cluster could give itself the permission.
  const mayVouch = () =>
    (permissions?.allows(onCluster("alter")) ?? true) || mayImpersonate(permissions, target.spec.vhost);
  if (userId !== undefined && userId !== caller.principal && !mayVouch())
    return `the next message has the user_id '${userId}'; moving it needs the permission impersonate on the vhost`;
  const route = { queues: [target], delayed: new Set<AmqpQueue>() };
  return publisherRefusal(routing.amqp.topology, message, route, permissions)?.message;
}
