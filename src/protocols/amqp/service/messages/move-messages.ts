/** One step of a move of messages between two queues. */

import { onQueue } from "../../../../base/access/scoped-rule-names.js";
import { countdown } from "../../../../base/call-context.js";
import { onCluster } from "../../../../server/routing/needs.js";
import type { SessionCall } from "../../../../server/security/session-call.js";
import { amqpLimits } from "../../model/amqp-limits.js";
import { onExchange } from "../../model/amqp-permissions.js";
import { amqpQueueNotFound, describeObject, preconditionFailed } from "../../model/amqp-refusals.js";
import { withoutField } from "../../model/field-table.js";
import type { AmqpMessage } from "../../model/message.js";
import { messageBytes } from "../../model/message-bytes.js";
import type { AmqpName } from "../../model/topology.js";
import { amqpOf } from "../../state/local-amqp.js";
import type { AmqpQueue, Delivery, Getter } from "../amqp-queue.js";
import type { AmqpRouting } from "../amqp-routing.js";
import { usageOf } from "../publish.js";
import { mayImpersonate } from "../rights/may-impersonate.js";
import { publisherRefusal } from "../rights/publisher-refusal.js";
import { onTopicOf } from "../rights/route-needs.js";
import { withGetter } from "./get-messages.js";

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
  const [{ topology }, by] = [routing.amqp, { call, connection: undefined }];
  const to = { vhost: from.vhost, name: destination };
  await call.require([onQueue("read", from), onQueue("write", to), onExchange("write", { ...to, name: "" })]);
  if (destination === from.name)
    throw preconditionFailed(`${describeObject("queue", from)} is its own destination; choose another queue`, from);
  const source = await topology.useQueue(from, "read", by);
  const target = await topology.useQueue(to, "describe", by);
  await call.require(onTopicOf(amqpOf(routing.view), "write", to));
  return { routing, call, source, target };
}

/** Moves at most `count` messages. It takes fewer if they are large or slow. */
export async function moveMessages(move: Move, count: number): Promise<Stop & { readonly moved: number }> {
  const { routing, call, source, target } = move;
  const { lengthMax } = target.rules;
  const room =
    lengthMax === undefined || target.kind === "stream" ? count : lengthMax - (await target.count(call)).ready;
  if (room <= 0) {
    const refusal = `${describeObject("queue", target.spec)} has reached its max-length of ${lengthMax}`;
    return { moved: 0, refusal: `${refusal}; raise the limit, or wait for its consumers` };
  }
  return await withGetter(source, call, async (getter, held) => {
    const taken = new Map<Delivery, AmqpMessage>();
    const stop = await take(move, { getter, held, taken }, Math.min(count, room));
    if (taken.size === 0) return { ...stop, moved: 0 };
    const refusals = await target.publish(
      Array.from(taken.values(), (message) => ({ message, delayMs: 0 })),
      call,
    );
    // A deleted queue confirms every message.
    if (routing.amqp.topology.queue(target.spec) !== target)
      return { moved: 0, refusal: amqpQueueNotFound(target.spec).message };
    const confirmed = [...taken.keys()].filter((_, at) => !refusals.has(at));
    for (const delivery of confirmed) held.delete(delivery);
    if (confirmed.length > 0) await getter.settle(confirmed, "ack");
    const [refused] = refusals.values();
    return { ...(refused === undefined ? stop : { refusal: refused.message }), moved: confirmed.length };
  });
}

interface Taking {
  readonly getter: Getter;
  readonly held: Set<Delivery>;
  /** The held deliveries that may move, with their messages for the target. */
  readonly taken: Map<Delivery, AmqpMessage>;
}

async function take(move: Move, { getter, held, taken }: Taking, count: number): Promise<Stop> {
  const leftMs = countdown(move.routing.clock, amqpLimits.moveMs);
  let bytes = 0;
  do {
    const got = await getter.get();
    if (got === undefined) return { isDrained: true };
    held.add(got.delivery);
    const message = messageToMove(move.source, got.delivery);
    const refusal = refusalOf(move, message);
    if (refusal !== undefined) return { refusal };
    await move.call.turn(usageOf(message));
    taken.set(got.delivery, message);
    bytes += messageBytes(message);
  } while (taken.size < count && bytes < amqpLimits.moveBytes && leftMs() > 0);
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
