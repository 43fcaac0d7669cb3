import type { MessageProperties } from "../../../../src/protocols/amqp/model/message.ts";
import { tableOfJson } from "../../../../src/protocols/amqp/model/table-json.ts";
import { REPLY_TO } from "../../../../src/protocols/amqp/service/temporary/temporary-port.ts";
import { get } from "./amqp-consumers.ts";
import { DEAD, type Publish, type Transaction } from "./amqp-history.ts";
import {
  DEAD_EXCHANGE,
  EXCHANGE,
  FANOUT,
  FANOUT_KEY,
  KEYS,
  type PublisherPlan,
  TRANSACTION_KEYS,
  WORK,
} from "./amqp-plan.ts";
import { type AmqpContext, type AmqpSession, CHANNEL } from "./amqp-session.ts";

/** The number of unconfirmed messages at which a publisher waits. */
const UNCONFIRMED_MAX = 40;
/** Messages get these in turn. Only the quorum queue obeys them, and there they differ only by their demotions. */
const PRIORITIES = [{}, { priority: 10 }, {}, { priority: 31 }, { priority: 11 }];

export async function declareTopology(session: AmqpSession, { plan }: AmqpContext): Promise<void> {
  await session.call("exchange.declare", { exchange: EXCHANGE, type: "topic", durable: true });
  for (const exchange of [FANOUT, DEAD_EXCHANGE])
    await session.call("exchange.declare", { exchange, type: "fanout", durable: true });
  await session.call("exchange.bind", { source: EXCHANGE, destination: FANOUT, routingKey: FANOUT_KEY });
  for (const { name: queue, keys, arguments: limits } of plan.queues) {
    await session.call("queue.declare", { queue, durable: true, arguments: tableOfJson(limits) });
    for (const routingKey of keys)
      await session.call("queue.bind", { queue, exchange: routingKey === FANOUT_KEY ? FANOUT : EXCHANGE, routingKey });
  }
  await session.call("queue.bind", { queue: DEAD, exchange: DEAD_EXCHANGE });
}

/**
 * Publishes with confirms, and asks for direct replies to some messages. It never repeats a message, so each duplicate
 * is the broker's.
 */
export async function publishConfirmed(
  session: AmqpSession,
  context: AmqpContext,
  { pauseMs, burst, bytesMax }: PublisherPlan,
): Promise<void> {
  const { random, life, history } = context;
  const unconfirmed = new Map<number, Publish>();
  session.onMethod = (method) => {
    if (method.kind === "basic.deliver")
      history.receivedReplies.push({ id: method.content?.properties.correlationId ?? "", session: session.name });
    if (method.kind !== "basic.ack" && method.kind !== "basic.nack") return;
    for (const [tag, sent] of unconfirmed) {
      if (method.multiple ? tag > method.deliveryTag : tag !== method.deliveryTag) continue;
      unconfirmed.delete(tag);
      if (method.kind === "basic.ack") confirm(session, context, sent);
    }
  };
  await session.call("confirm.select");
  await session.call("basic.consume", { queue: REPLY_TO, noAck: true });
  for (
    let tag = 1;
    session.isWanted && context.phase() === "working";
    await life.pause(random.between(0, 2 * pauseMs))
  ) {
    for (let left = burst; left > 0 && unconfirmed.size < UNCONFIRMED_MAX; left--) {
      const properties = random.oneIn(3) ? { replyTo: REPLY_TO } : {};
      unconfirmed.set(
        tag++,
        publish(session, context, { routingKey: random.pick(KEYS) ?? "", bytes: random.below(bytesMax), properties }),
      );
    }
  }
  await session.close();
}

/** Takes messages from `WORK`. Each transaction acknowledges one, and most publish to two other queues. */
export async function transact(session: AmqpSession, context: AmqpContext): Promise<void> {
  const { world, random, life } = context;
  await session.call("tx.select");
  while (session.isWanted && context.phase() === "working") {
    await life.pause(random.between(0, 600));
    const got = await get(session, context, WORK);
    const transaction: Transaction = { id: context.newName(), state: "open", onlyAcknowledges: random.oneIn(5) };
    const publishes = (transaction.onlyAcknowledges ? [] : TRANSACTION_KEYS).map((routingKey) =>
      publish(session, context, { routingKey, bytes: 0, transaction }),
    );
    if (got !== undefined) {
      Object.assign(got.delivery, { result: "ack", transaction });
      session.send("basic.ack", { deliveryTag: got.deliveryTag });
    }
    if (random.oneIn(8)) break;
    if (random.oneIn(5)) {
      await session.call("tx.rollback");
      if (got !== undefined) await session.call("basic.recover", { requeue: true });
      continue;
    }
    transaction.state = "committing";
    await session.call("tx.commit");
    transaction.state = "committed";
    for (const each of publishes) confirm(session, context, each);
    if (got !== undefined) got.delivery.settledMs = world.nowMs;
  }
  await session.close();
}

interface PublishOptions {
  readonly routingKey: string;
  readonly bytes: number;
  readonly properties?: MessageProperties;
  readonly transaction?: Transaction;
}

function publish(
  session: AmqpSession,
  { world, history, plan, newName }: AmqpContext,
  { routingKey, bytes, properties, transaction }: PublishOptions,
): Publish {
  const id = newName();
  const targets = plan.queues.filter(({ keys }) => keys.includes(routingKey)).map(({ name }) => name);
  const sent = {
    id,
    session: session.name,
    sequence: history.publishes.size,
    routingKey,
    targets,
    body: id.padEnd(bytes, "."),
    sentMs: world.nowMs,
  };
  const recorded: Publish = { ...sent, ...(transaction && { transaction }) };
  history.publishes.set(id, recorded);
  session.client.publish(CHANNEL, sent.body, {
    exchange: EXCHANGE,
    routingKey,
    properties: { ...properties, ...PRIORITIES[sent.sequence % PRIORITIES.length], messageId: id },
  });
  return recorded;
}

function confirm({ broker }: AmqpSession, { world, contacts }: AmqpContext, sent: Publish): void {
  sent.confirmedMs = world.nowMs;
  sent.contacts = contacts.of(broker, sent.sentMs);
}
