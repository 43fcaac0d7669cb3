import type { LockHold } from "./amqp-history.ts";
import { EXCHANGE, KEYS, LOCK, TRANSACTION_KEYS } from "./amqp-plan.ts";
import { type AmqpContext, AmqpSession, CHANNEL } from "./amqp-session.ts";

const POLL_MS = 100;
const LOCK_ROUND_MS = 1_000;
/** The type of the message that ends a subscription. */
const LAST = "last";

/**
 * Binds a short-lived queue to the publishers' exchange. An auto-delete queue is stored if it is durable, and gets its
 * consumer through another connection.
 */
export async function subscribe(session: AmqpSession, context: AmqpContext): Promise<void> {
  const { world, random, life, history } = context;
  const exclusive = random.oneIn(3);
  const name = random.oneIn(2) ? "" : `passing-${context.newName()}`;
  // An auto-delete queue whose consumer never comes ends only with `x-expires`.
  const expires = [["x-expires", { type: "I", value: 10_000 }]] as const;
  const { queue } = await session.call("queue.declare", {
    queue: name,
    durable: random.oneIn(3),
    exclusive,
    autoDelete: !exclusive,
    arguments: exclusive ? [] : expires,
  });
  const receive = async (consumer: AmqpSession): Promise<void> => {
    let state = "open" as "open" | "cancelled" | "complete";
    consumer.onMethod = (method) => {
      if (method.kind === "basic.cancel") state = "cancelled";
      if (method.kind !== "basic.deliver") return;
      if (method.content?.properties.type !== LAST) consumer.record(queue, method, 0);
      else if (state === "open") state = "complete";
      if (consumer.isClosing) return;
      if (random.oneIn(5)) consumer.send("basic.reject", { deliveryTag: method.deliveryTag, requeue: true });
      else consumer.send("basic.ack", { deliveryTag: method.deliveryTag });
    };
    await consumer.call("basic.qos", { prefetchCount: random.pick([1, 10]) ?? 1 });
    await consumer.call("basic.consume", { queue });
    const routingKey = random.pick([...KEYS, TRANSACTION_KEYS[0]]) ?? "";
    await consumer.call("queue.bind", { queue, exchange: EXCHANGE, routingKey });
    const boundMs = world.nowMs;
    while (consumer.isWanted && state === "open") await life.pause(POLL_MS);
    const untilMs = world.nowMs;
    consumer.client.publish(CHANNEL, "", { routingKey: queue, properties: { type: LAST } });
    for (let polls = 0; polls < 20 && consumer.isOpen && state === "open"; polls++) await life.pause(POLL_MS);
    if (state === "complete")
      history.subscriptions.push({ queue, routingKey, owner: session.broker.nodeId, boundMs, untilMs });
    if (random.oneIn(2)) await consumer.close();
  };
  await (exclusive ? receive(session) : AmqpSession.run(context, receive));
}

/** Takes the lock if it is free, and proves again and again that it still has it. */
export async function holdLock(session: AmqpSession, { world, random, life, history }: AmqpContext): Promise<void> {
  // Both clients ask at the same moment, so that neither broker knows of the other's queue yet.
  await life.pause(LOCK_ROUND_MS - (world.nowMs % LOCK_ROUND_MS));
  await session.call("queue.declare", { queue: LOCK, exclusive: true });
  const hold: LockHold = { session: session.name, fromMs: world.nowMs, untilMs: world.nowMs };
  const probe = async (): Promise<void> => {
    const sentMs = world.nowMs;
    await session.call("queue.purge", { queue: LOCK });
    hold.untilMs = sentMs;
  };
  history.holds.push(hold);
  const isBrief = random.oneIn(2);
  for (let probes = 0; session.isWanted && !(isBrief && probes === 3); probes++) {
    await life.pause(random.between(0, 500));
    await probe();
  }
  if (random.oneIn(3)) await session.call("queue.delete", { queue: LOCK });
  else if (random.oneIn(2)) await session.close();
}
