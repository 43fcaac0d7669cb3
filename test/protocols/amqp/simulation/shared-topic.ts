/** The AMQP clients of the shared topic in a mixed run. Their queues and streams adopt it. */
import { fieldOf, integerOf } from "../../../../src/protocols/amqp/model/field-table.ts";
import { tableOfJson } from "../../../../src/protocols/amqp/model/table-json.ts";
import type { Reading } from "../../../simulation/checkers/ledger/reading.ts";
import type { Sent } from "../../../simulation/checkers/ledger/sent.ts";
import type { FeatureContext } from "../../../simulation/run/mix/feature.ts";
import {
  type Cast,
  complainOf,
  drawKey,
  HOUR_MS,
  happens,
  newKey,
  pace,
  type Role,
  type RoleLife,
  type Stage,
} from "../../../simulation/run/stage/stage.ts";
import type { Received } from "../support/raw-client.ts";
import { AmqpHistory } from "./amqp-history.ts";
import { AmqpSession, CHANNEL } from "./amqp-session.ts";

type Delivered = Received<"basic.deliver" | "basic.get-ok">;

const POLL_MS = 100;
const UNCONFIRMED_MAX = 40;
/** Longer than a new partition waits for a consumer that settles nothing. */
const FAILING_MS = 7_000;
const STREAM = { "x-queue-type": "stream" };
/** A quorum queue counts the deliveries of a message. */
const QUORUM = { "x-queue-type": "quorum", "x-delivery-limit": 1_000 };
const QUEUED = { delivery: "at least once", hasDelays: true, hasExpiry: true, lateMayOvertake: true } as const;

/** Uses one connection after the other. Like most programs, it declares its queue with each. */
const roleOf = (queue: string, type: object, use: (session: AmqpSession, life: RoleLife) => Promise<void>): Role => ({
  async withoutQuire(life) {
    const { stage, random } = life;
    const history = new AmqpHistory([]);
    const context = {
      world: stage.world,
      brokers: stage.brokers.filter(({ isOff }) => !isOff),
      plan: { sessionMs: 6_000, heartbeatSeconds: random.pick([2, 10]) ?? 2 },
      history,
      random,
      life,
      phase: () => (life.isOn() ? ("working" as const) : ("idle" as const)),
      newName: () => life.name,
    };
    await AmqpSession.run(context, async (session) => {
      const adopting = tableOfJson({ ...type, "x-quire-topic": stage.topic });
      await session.call("queue.declare", { queue, durable: true, arguments: adopting });
      await use(session, life);
    });
    for (const { error } of history.wrongCloses) complainOf(stage, "AMQP")("a fault explains each error", error);
  },
});

/** After the faults, a client keeps its connection. */
const goesOn = (session: AmqpSession, { stage, isOn }: RoleLife): boolean =>
  session.isWanted || (stage.areFaultsOver && session.isOpen && isOn());

const bodyOf = ({ content }: Delivered): string => String(content?.body);

/** Publishes with confirms, and never repeats a message. Some messages expire soon, and some after the run. */
export function publisher(stage: Stage): Cast {
  const [queue, exchange] = ["common-inlet", "common-fanout"];
  const publish = async (session: AmqpSession, life: RoleLife): Promise<void> => {
    const unconfirmed = new Map<number, Sent>();
    // A broker that stays cut off keeps its connections, and nacks everything.
    let triesAnotherBroker = false;
    session.onMethod = (method) => {
      if (method.kind !== "basic.ack" && method.kind !== "basic.nack") return;
      triesAnotherBroker ||= method.kind === "basic.nack" && stage.areFaultsOver;
      for (const [tag, sent] of unconfirmed) {
        if (method.multiple ? tag > method.deliveryTag : tag !== method.deliveryTag) continue;
        unconfirmed.delete(tag);
        if (method.kind === "basic.nack") continue;
        sent.acknowledge();
        stage.count("amqp: confirms");
      }
    };
    await session.call("exchange.declare", { exchange, type: "fanout", durable: true });
    await session.call("queue.bind", { queue, exchange });
    await session.call("confirm.select");
    for (let tag = 1; goesOn(session, life) && !triesAnotherBroker; await pace(life, 300)) {
      for (let left = 1 + life.random.below(3); left > 0 && unconfirmed.size < UNCONFIRMED_MAX; left--) {
        const expiresMs = life.random.oneIn(8) ? life.random.below(2_000) : undefined;
        const sent = stage.ledger.begin(expiresMs === undefined ? drawKey(life) : newKey(life), "plain", { expiresMs });
        const ttlMs = expiresMs ?? (life.random.oneIn(8) ? HOUR_MS : undefined);
        const properties = ttlMs === undefined ? {} : { expiration: String(ttlMs) };
        unconfirmed.set(tag++, sent);
        session.client.publish(CHANNEL, sent.value, { exchange, routingKey: sent.key, properties });
      }
    }
    await session.close();
  };
  return { writers: { "amqp-publisher": roleOf(queue, STREAM, publish) } };
}

/**
 * Returns a function that notes each delivery from a queue. A delivery that a broken link or connection has lost
 * returns after later ones, with or without a growth. The count of deliveries reveals it.
 */
function lossWatcher(stage: Stage, reading: Reading): (delivered: Delivered) => void {
  const receipts = new Map<string, number>();
  return (delivered) => {
    const value = bodyOf(delivered);
    const before = receipts.get(value) ?? 0;
    const counted = integerOf(fieldOf(delivered.content?.properties.headers, "x-delivery-count")) ?? 0;
    receipts.set(value, before + 1);
    if (Math.max(counted, Number(delivered.redelivered)) <= before) return;
    reading.losesPlace(value);
    stage.count("amqp: lost deliveries");
  };
}

/** Returns a function that lets the last message before a fence fail for a while. Chance would seldom choose it. */
function failureAtFence(stage: Stage, forMs: number): (session: AmqpSession, value: string) => boolean {
  let failing: { readonly value: string; readonly untilMs: number } | undefined;
  return ({ broker }, value) => {
    const place = stage.ledger.byValue.get(value)?.place;
    const { growths = [] } = broker.routing?.view.topic(stage.topic) ?? {};
    if (failing === undefined && place && growths.some(({ fences }) => fences[place.partition] === place.offset + 1)) {
      failing = { value, untilMs: stage.world.nowMs + forMs };
      stage.count("amqp: long failures before a fence");
    }
    return value === failing?.value && stage.world.nowMs < failing.untilMs;
  };
}

/**
 * A single active consumer. With a prefetch of 1, a requeued message keeps its place, and the last message before a
 * fence fails for a long time. With a larger one, only first deliveries have an order.
 */
export function consumedQueue(stage: Stage, { random }: FeatureContext): Cast {
  const queue = "common-consumed";
  const prefetchCount = random.oneIn(3) ? 5 : 1;
  const ordered = stage.ledger.reading("the AMQP consumer", { ...QUEUED, order: "key" });
  const acknowledged = stage.ledger.reading("the acknowledgements of the AMQP consumer", { ...QUEUED, order: "none" });
  const noteLoss = lossWatcher(stage, ordered);
  const isFailing = failureAtFence(stage, FAILING_MS);
  const consume = async (session: AmqpSession, life: RoleLife): Promise<void> => {
    const askedMs = stage.world.nowMs;
    session.onMethod = (method) => {
      if (method.kind !== "basic.deliver") return;
      const value = bodyOf(method);
      noteLoss(method);
      stage.count("amqp: messages of a consumer");
      ordered.start(value, askedMs);
      if (prefetchCount > 1) ordered.finish(value);
      const keepsFailing = isFailing(session, value);
      const workMs = keepsFailing ? 1_000 : life.random.between(0, stage.areFaultsOver ? 0 : 30);
      life.process.clock.after(workMs, () => {
        if (session.isClosing || !session.isOpen) return;
        const { deliveryTag } = method;
        if (keepsFailing || happens(life, 10)) return session.send("basic.nack", { deliveryTag, requeue: true });
        ordered.finish(value);
        acknowledged.take(value, 0);
        session.send("basic.ack", { deliveryTag });
      });
    };
    await session.call("basic.qos", { prefetchCount });
    await session.call("basic.consume", { queue });
    while (goesOn(session, life)) await life.pause(POLL_MS);
    if (life.random.oneIn(2)) await session.close();
  };
  return { readers: { "amqp-consumer": roleOf(queue, { ...QUORUM, "x-single-active-consumer": true }, consume) } };
}

/** Gets a few messages, and then acknowledges or requeues all of them. They must return to their places. */
export function polledQueue(stage: Stage): Cast {
  const queue = "common-polled";
  const reading = stage.ledger.reading("the AMQP getter", { ...QUEUED, order: "key" });
  const noteLoss = lossWatcher(stage, reading);
  const isFailing = failureAtFence(stage, 3_000);
  /** The first request for each message that is not acknowledged yet. */
  const unfinished = new Map<string, number>();
  const poll = async (session: AmqpSession, life: RoleLife): Promise<void> => {
    // The queue may still keep these for the former connection.
    for (const value of unfinished.keys()) reading.losesPlace(value);
    while (goesOn(session, life)) {
      const batch: Delivered[] = [];
      for (let left = 1 + life.random.below(4); left > 0; left--) {
        const askedMs = stage.world.nowMs;
        session.send("basic.get", { queue });
        const answer = await session.client.next(CHANNEL, "basic.get-ok", "basic.get-empty");
        if (answer.kind === "basic.get-empty") break;
        noteLoss(answer);
        batch.push(answer);
        unfinished.set(bodyOf(answer), unfinished.get(bodyOf(answer)) ?? askedMs);
        stage.count("amqp: messages of a getter");
      }
      const { deliveryTag } = batch.at(-1) ?? {};
      const fails = batch.some((each) => isFailing(session, bodyOf(each))) || happens(life, 4);
      if (deliveryTag === undefined) await life.pause(500);
      else if (fails) session.send("basic.nack", { deliveryTag, multiple: true, requeue: true });
      else {
        for (const value of batch.map(bodyOf)) {
          reading.take(value, unfinished.get(value));
          unfinished.delete(value);
        }
        session.send("basic.ack", { deliveryTag, multiple: true });
      }
      if (fails || !stage.areFaultsOver) await life.pause(life.random.between(0, 200));
    }
    await session.close();
  };
  return { readers: { "amqp-getter": roleOf(queue, QUORUM, poll) } };
}

/** Each connection reads a stream from its first message, or from the next one. */
export function stream(stage: Stage): Cast {
  const queue = "common-stream";
  const read = async (session: AmqpSession, life: RoleLife): Promise<void> => {
    const reading = stage.ledger.reading("the AMQP stream", { order: "key", delivery: "exactly once" });
    const start = life.random.oneIn(2) ? "first" : "next";
    // An open transaction holds the end of a partition back.
    if (start === "next") reading.beginsAtEnd({ mayGetOlder: true });
    session.onMethod = (method) => {
      if (method.kind !== "basic.deliver") return;
      reading.take(bodyOf(method));
      stage.count("amqp: messages of a stream");
      const workMs = stage.areFaultsOver ? 0 : life.random.between(0, 200);
      life.process.clock.after(workMs, () => session.send("basic.ack", { deliveryTag: method.deliveryTag }));
    };
    await session.call("basic.qos", { prefetchCount: 5 });
    await session.call("basic.consume", { queue, arguments: tableOfJson({ "x-stream-offset": start }) });
    reading.hasBegun();
    while (goesOn(session, life)) await life.pause(POLL_MS);
  };
  return { readers: { "amqp-stream": roleOf(queue, STREAM, read) } };
}
