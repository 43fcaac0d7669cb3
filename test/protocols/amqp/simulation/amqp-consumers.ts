import type { Received } from "../support/raw-client.ts";
import { DEAD, type Delivery } from "./amqp-history.ts";
import { type AmqpContext, type AmqpSession, CHANNEL } from "./amqp-session.ts";

const POLL_MS = 100;
const RESULTS = ["ack", "ack", "ack", "ack", "requeue", "requeue", "reject"] as const;

interface Got {
  readonly delivery: Delivery;
  readonly deliveryTag: number;
}

/** Consumes a stored queue. Each message gets its result after a random time, so results are out of order. */
export async function consume(session: AmqpSession, context: AmqpContext, queue: string): Promise<void> {
  const { world, random, life } = context;
  const prefetchCount = random.pick([1, 3, 20]) ?? 1;
  const handlingMsMax = random.pick([5, 100, 300]) ?? 5;
  const newCredit = () => ({ atMs: world.nowMs, term: termOf(session, queue) });
  /** The credits that no delivery has used yet. */
  const credits = Array.from({ length: prefetchCount }, newCredit);
  const deliveries = new Map<Delivery, number | undefined>();
  let term: number | undefined;
  session.onMethod = (method) => {
    if (method.kind !== "basic.deliver") return;
    const credit = credits.shift();
    const delivery = session.record(queue, method, credit?.atMs ?? 0);
    const newTerm = termOf(session, queue);
    deliveries.set(delivery, credit?.term);
    if (term !== undefined && newTerm !== undefined && newTerm > term) context.countFailover();
    term = newTerm ?? term;
    if (!method.redelivered && leaderOf(session, queue)?.nodeId === session.broker.nodeId)
      context.aimAt(session.broker);
    reply(session, context, method);
    life.process.clock.after(random.between(0, handlingMsMax), () => {
      if (session.isClosing || !session.isOpen) return;
      credits.push(newCredit());
      settle(session, context, { delivery, deliveryTag: method.deliveryTag });
    });
  };
  await session.call("basic.qos", { prefetchCount });
  const { consumerTag } = await session.call("basic.consume", { queue });
  while (session.isWanted) await life.pause(POLL_MS);
  if (random.oneIn(3)) {
    await session.call("basic.cancel", { consumerTag });
    await life.pause(random.between(0, handlingMsMax));
  }
  if (!random.oneIn(5)) await closeAfter(session, context, deliveries);
}

/** Takes single messages from a stored queue. */
export async function poll(session: AmqpSession, context: AmqpContext, queue: string): Promise<void> {
  const { random, life } = context;
  const deliveries = new Map<Delivery, number | undefined>();
  while (session.isWanted) {
    const term = termOf(session, queue);
    const got = await get(session, context, queue);
    await life.pause(random.between(0, 600));
    if (got === undefined) continue;
    deliveries.set(got.delivery, term);
    settle(session, context, got);
  }
  await closeAfter(session, context, deliveries);
}

export async function get(session: AmqpSession, { world }: AmqpContext, queue: string): Promise<Got | undefined> {
  const askedMs = world.nowMs;
  session.send("basic.get", { queue });
  const answer = await session.client.next(CHANNEL, "basic.get-ok", "basic.get-empty");
  return answer.kind === "basic.get-ok"
    ? { delivery: session.record(queue, answer, askedMs), deliveryTag: answer.deliveryTag }
    : undefined;
}

function settle(session: AmqpSession, { random, phase }: AmqpContext, { delivery, deliveryTag }: Got): void {
  const drawn = phase() === "working" ? (random.pick(RESULTS) ?? "ack") : "ack";
  // The queue of dead letters has no exchange for its own.
  const result = drawn === "reject" && delivery.queue === DEAD ? "ack" : drawn;
  delivery.result = result;
  if (result === "ack") session.send("basic.ack", { deliveryTag });
  else session.send(random.oneIn(2) ? "basic.nack" : "basic.reject", { deliveryTag, requeue: result === "requeue" });
}

/**
 * A close-ok makes the acks final, except across a failover, which may take a message back without closing the channel.
 * @param deliveries each with the term of its queue's leader when the client asked for it
 */
async function closeAfter(
  session: AmqpSession,
  { world }: AmqpContext,
  deliveries: ReadonlyMap<Delivery, number | undefined>,
): Promise<void> {
  await session.close();
  for (const [delivery, term] of deliveries)
    if (delivery.result === "ack" && term !== undefined && term === termOf(session, delivery.queue))
      delivery.settledMs = world.nowMs;
}

function reply(session: AmqpSession, { history }: AmqpContext, { content }: Received<"basic.deliver">): void {
  const { replyTo, messageId = "" } = content?.properties ?? {};
  if (replyTo === undefined || session.isClosing) return;
  history.sentReplies.push({ id: messageId, session: session.name });
  session.client.publish(CHANNEL, "", { routingKey: replyTo, properties: { correlationId: messageId } });
}

const termOf = (session: AmqpSession, queue: string): number | undefined => leaderOf(session, queue)?.term;

function leaderOf({ broker: { routing } }: AmqpSession, topic: string) {
  const partition = routing?.view.partition({ topic, partition: 0 });
  return partition && routing?.view.leader(partition.replicaSetId);
}
