/**
 * What happens later: expiry, retries and redelivery. A busy machine makes everything late, so only "too early" is
 * measured, and "never" ends in the watchdog.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { type Field, longField, textField } from "../../../../src/protocols/amqp/model/field-table.ts";
import type { MessageProperties } from "../../../../src/protocols/amqp/model/message.ts";
import type { RawClient } from "../../../protocols/amqp/support/raw-client.ts";
import type { Dice } from "../../../support/finder/dice.ts";
import { until } from "../../../support/until.ts";
import { LONG_TTL_MS, messageProperties } from "../random-values.ts";
import { type QueueKind, queueKind, type Scene, type Script } from "./scene.ts";

/** Brokers round their times to milliseconds. */
const ROUNDING_MS = 2;

const lettersTo = (queue: string): Field[] => [
  ["x-dead-letter-exchange", textField("")],
  ["x-dead-letter-routing-key", textField(queue)],
];

const numbers = (table: Readonly<Record<string, number | undefined>>): Field[] =>
  Object.entries(table).flatMap(([name, value]): Field[] => (value === undefined ? [] : [[name, longField(value)]]));

function validProperties(dice: Dice): MessageProperties {
  const { expiration: _expiration, userId: _userId, headers, ...properties } = messageProperties(dice, () => "");
  return { ...properties, priority: 0, ...(headers && { headers: headers.filter(([name]) => !name.endsWith("CC")) }) };
}

/** Returns a client that consumes the queue `letters`. */
async function witnessOf(scene: Scene): Promise<RawClient> {
  const witness = await scene.connect();
  const queue = await scene.declare(witness, "letters", "temporary");
  await witness.call(1, "basic.consume", { queue, consumerTag: "witness", noAck: true });
  return witness;
}

interface Expiry {
  readonly kind: QueueKind;
  /** The lowest of the three counts. */
  readonly ttlMs: Readonly<Partial<Record<"argument" | "policy" | "message", number>>>;
  readonly messages: readonly MessageProperties[];
  /** What a consumer does with the first message, after it has held it beyond its TTL. */
  readonly ending: "ack" | "reject" | "requeue" | "close" | undefined;
}

export const expiry: Script<Expiry> = {
  draw(dice) {
    const [first = "message", ...others] = dice.shuffled(["argument", "policy", "message"]);
    const further = dice.some(3, others).map((source) => [source, dice.of(500, LONG_TTL_MS)]);
    const ending = dice.of(undefined, undefined, undefined, "ack", "reject", "requeue", "close");
    return {
      kind: queueKind(dice),
      ttlMs: { ...Object.fromEntries(further), [first]: ending ? 0 : dice.of(0, 1, 50, 300) },
      messages: Array.from({ length: 1 + dice.below(3) }, () => validProperties(dice)),
      ending,
    };
  },
  async run(scene, { kind, ttlMs, messages, ending }) {
    const [witness, client] = [await witnessOf(scene), await scene.connect()];
    if (ttlMs.policy !== undefined) await scene.setPolicy("queue", { "message-ttl": ttlMs.policy });
    const table = [...lettersTo(scene.name("letters")), ...numbers({ "x-message-ttl": ttlMs.argument })];
    const queue = await scene.declare(client, "queue", kind, table);
    if (ending) await consumeOne(client, queue);
    const shortestMs = Math.min(...Object.values(ttlMs));
    const startMs = performance.now();
    for (const [at, given] of messages.entries()) {
      const properties = { ...given, ...(ttlMs.message !== undefined && { expiration: String(ttlMs.message) }) };
      await scene.publish(client, `m${at}`, { routingKey: queue, properties });
    }
    for (let at = ending ? 1 : 0; at < messages.length; at++) {
      scene.note("letters", await witness.next(1, "basic.deliver"));
      scene.seen["isEarly"] ||= performance.now() - startMs < shortestMs - ROUNDING_MS;
    }
    if (ending === undefined) return;
    const { deliveryTag } = scene.note("deliveries", await client.next(2, "basic.deliver"));
    await client.call(2, "basic.cancel", { consumerTag: "worker" });
    await sleep(10 * ROUNDING_MS);
    if (ending === "close") await client.call(2, "channel.close");
    else if (ending === "ack") return client.send(2, "basic.ack", { deliveryTag });
    else client.send(2, "basic.reject", { deliveryTag, requeue: ending === "requeue" });
    scene.note("letters", await witness.next(1, "basic.deliver"));
  },
};

/** Consumes on channel 2, one message at a time. */
async function consumeOne(client: RawClient, queue: string): Promise<void> {
  await client.call(2, "channel.open");
  await client.call(2, "basic.qos", { prefetchCount: 1 });
  await client.call(2, "basic.consume", { queue, consumerTag: "worker" });
}

interface Retry {
  readonly kinds: readonly [work: QueueKind, wait: QueueKind];
  readonly delayMs: number;
  readonly rounds: number;
  readonly properties: MessageProperties;
}

/** A rejected message waits in a second queue until its TTL returns it. */
export const retry: Script<Retry> = {
  draw: (dice) => ({
    kinds: [queueKind(dice), queueKind(dice)],
    delayMs: dice.of(0, 20, 150),
    rounds: 1 + dice.below(3),
    properties: { ...validProperties(dice), ...(dice.oneIn(3) && { expiration: String(LONG_TTL_MS) }) },
  }),
  async run(scene, { kinds, delayMs, rounds, properties }) {
    const client = await scene.connect();
    const work = await scene.declare(client, "work", kinds[0], lettersTo(scene.name("wait")));
    await scene.declare(client, "wait", kinds[1], [...lettersTo(work), ...numbers({ "x-message-ttl": delayMs })]);
    await consumeOne(client, work);
    await scene.publish(await scene.connect(), "job", { routingKey: work, properties });
    let delivery = scene.note("deliveries", await client.next(2, "basic.deliver"));
    for (let round = 0; round < rounds; round++) {
      const startMs = performance.now();
      client.send(2, "basic.reject", { deliveryTag: delivery.deliveryTag });
      delivery = scene.note("deliveries", await client.next(2, "basic.deliver"));
      scene.seen["isEarly"] ||= performance.now() - startMs < delayMs - ROUNDING_MS;
    }
  },
};

interface Redelivery {
  readonly kind: "classic" | "quorum";
  readonly limit: Readonly<Partial<Record<"argument" | "policy", number>>>;
  readonly endings: readonly ("nack" | "reject" | "recover" | "channel.close" | "connection.close" | "reset")[];
}

/** Returns one message in several ways, each time through another broker, until its delivery limit is reached. */
export const redelivery: Script<Redelivery> = {
  draw(dice) {
    const kind = dice.of("classic", "quorum", "quorum");
    const sources = kind === "quorum" ? dice.some(2, ["argument", "policy"]) : [];
    const ending = () => dice.of("nack", "reject", "recover", "channel.close", "connection.close", "reset");
    return {
      kind,
      limit: Object.fromEntries(sources.map((source) => [source, dice.of(-1, 0, 1, 2, 3)])),
      endings: Array.from({ length: 1 + dice.below(4) }, ending),
    };
  },
  async run(scene, { kind, limit, endings }) {
    const witness = await witnessOf(scene);
    if (limit.policy !== undefined) await scene.setPolicy("queue", { "delivery-limit": limit.policy });
    const table = [...lettersTo(scene.name("letters")), ...numbers({ "x-delivery-limit": limit.argument })];
    const queue = await scene.declare(witness, "queue", kind, table);
    await scene.publish(witness, "job", { routingKey: queue });
    const letter = witness.next(1, "basic.deliver");
    letter.catch(() => "a message within its limit does not die");
    for (const ending of [...endings, "ack"] as const) {
      const client = await scene.connect();
      await consumeOne(client, queue);
      const delivery = await Promise.race([client.next(2, "basic.deliver"), letter]);
      const { deliveryTag, consumerTag } = scene.note("deliveries", delivery);
      if (consumerTag === "witness") return;
      await client.call(2, "basic.cancel", { consumerTag });
      if (ending === "reset") client.close();
      else if (ending === "connection.close") await client.call(0, ending);
      else if (ending === "channel.close") await client.call(2, ending);
      else if (ending === "recover") await client.call(2, "basic.recover", { requeue: true });
      else if (ending === "ack") client.send(2, "basic.ack", { deliveryTag });
      else client.send(2, `basic.${ending}`, { deliveryTag, requeue: true });
    }
  },
};

interface Idleness {
  readonly kind: QueueKind;
  readonly source: "argument" | "policy";
  readonly use: "publish" | "get" | "declare" | "consume";
}

const EXPIRES_MS = 900;

/** A queue with `x-expires` is used once. Its messages vanish with it, and do not become dead letters. */
export const idleness: Script<Idleness> = {
  draw: (dice) => ({
    kind: queueKind(dice),
    source: dice.of("argument", "policy"),
    use: dice.of("publish", "get", "declare", "consume"),
  }),
  async run(scene, { kind, source, use }) {
    const client = await witnessOf(scene);
    if (source === "policy") await scene.setPolicy("queue", { expires: EXPIRES_MS });
    const expires = source === "policy" ? LONG_TTL_MS : EXPIRES_MS;
    const table = [...lettersTo(scene.name("letters")), ...numbers({ "x-expires": expires })];
    const declaredMs = performance.now();
    const queue = await scene.declare(client, "queue", kind, table);
    await sleep(EXPIRES_MS / 4);
    let usedMs = use === "publish" ? declaredMs : performance.now();
    await client.call(2, "channel.open");
    if (use === "declare") await scene.declare(client, "queue", kind, table);
    if (use === "publish") await scene.publish(client, "left behind", { routingKey: queue });
    if (use === "get") client.send(2, "basic.get", { queue });
    if (use === "consume") client.send(2, "basic.consume", { queue, consumerTag: "worker" });
    // On a stalled machine the queue is gone before its use, which then proves nothing.
    if (use === "get" || use === "consume")
      await client.next(2, "basic.get-empty", "basic.consume-ok", "channel.close");
    const wasInTime = performance.now() - declaredMs < EXPIRES_MS;
    if (use === "consume" && wasInTime) {
      await sleep(EXPIRES_MS);
      usedMs = performance.now();
    }
    if (use === "consume") client.send(2, "channel.close");
    await until(async () => !(await scene.hasQueue(queue)) || sleep(100, false), `${queue} expires`);
    scene.seen["isEarly"] = wasInTime && performance.now() - usedMs < EXPIRES_MS - ROUNDING_MS;
    client.received.splice(0, Number.POSITIVE_INFINITY, ...client.received.filter(({ channel }) => channel !== 2));
  },
};
