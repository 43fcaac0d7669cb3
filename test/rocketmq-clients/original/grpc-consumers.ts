/** The steps of gRPC consumers. */
import {
  ClientType,
  Code,
  FilterType,
  type Message,
  msOf,
  protoTimeOf,
} from "../../../src/protocols/rocketmq/listener/messages.ts";
import { onBoth } from "../../support/finder/subject.ts";
import { actAndWatch, arrivals, type Players, type Sighting } from "./arrivals.ts";
import { grpcSend, LIMITS, openTelemetry, producerOf } from "./grpc-sends.ts";
import type { ConsumerRole, Filter, TopicRole } from "./plan.ts";
import { SHORT_DELAY_MS } from "./settings.ts";
import type { Side } from "./side.ts";
import { messageView, numberOf, protoView, timeView } from "./views.ts";

/** It outlasts the sequence. */
export const LONG_INVISIBLE_MS = 3_600_000;

const expressionOf = ({ type, expression }: Filter) => ({
  type: type === "TAG" ? FilterType.TAG : FilterType.SQL,
  expression,
});

/** Starts the consumer at its first use. */
const consumerOf = (side: Side, client: number, role: ConsumerRole) =>
  side.once(role, async () => {
    const plan = side.plan.consumers[role];
    const names = { group: { name: plan.group }, topic: { name: await side.topic(plan.topic) } };
    await side.createConsumer(role);
    if (role === "brief") await side.topic("briefDead");
    const { settings } = await openTelemetry(side, client, role, {
      clientType: plan.isPush ? ClientType.PUSH_CONSUMER : ClientType.SIMPLE_CONSUMER,
      subscription: {
        group: names.group,
        subscriptions: [{ topic: names.topic, expression: expressionOf(plan.filter) }],
        longPollingTimeout: protoTimeOf(5_000),
      },
    });
    const held = new Map<number, Message>();
    side.held.set(role, held);
    return { plan, names, settings, held };
  });

interface Receive {
  readonly client: number;
  readonly consumer: ConsumerRole;
  readonly batchSize?: number;
  readonly invisibleMs?: number;
  readonly waitMs?: number;
  readonly topic?: TopicRole;
}

async function receive(side: Side, request: Receive) {
  const { client, consumer, batchSize = 32, invisibleMs = LONG_INVISIBLE_MS, waitMs = 0 } = request;
  const { plan, names, held } = await consumerOf(side, client, consumer);
  const topic = { name: await side.topic(request.topic ?? plan.topic) };
  const { status, messages, deliveryTimestamp } = await side.grpc(client, consumer).receive(
    {
      group: names.group,
      messageQueue: { topic, id: -1, broker: { name: "quire" } },
      filterExpression: expressionOf(plan.filter),
      batchSize,
      autoRenew: plan.isPush ?? false,
      invisibleDuration: plan.isPush ? undefined : protoTimeOf(invisibleMs),
      longPollingTimeout: protoTimeOf(waitMs),
    },
    LIMITS,
  );
  for (const message of messages) held.set(numberOf(message), message);
  const deliveryTime = deliveryTimestamp && timeView(side, msOf(deliveryTimestamp));
  return { messages, view: { status: protoView(status), deliveryTime } };
}

/** Returns a function that receives all ready messages. RocketMQ divides and orders them at random. */
export function receiver(side: Side, request: Receive) {
  const all: Message[] = [];
  let full: object | undefined;
  let isOverfull = false;
  return async () => {
    for (;;) {
      const { messages, view } = await receive(side, request);
      all.push(...messages);
      isOverfull ||= messages.length > (request.batchSize ?? 32);
      if (messages.length > 0) {
        full = view;
        continue;
      }
      const { topic, filter } = side.plan.consumers[request.consumer];
      const sorted = all.toSorted((a, b) => numberOf(a) - numberOf(b));
      const received = sorted.map((message) => messageView(side, message, topic));
      return { all, view: { full, empty: view, isOverfull, received, filter } };
    }
  };
}

async function heldBy(side: Side, step: { client: number; consumer: ConsumerRole; which: number }) {
  const { names, held, plan } = await consumerOf(side, step.client, step.consumer);
  const n = [...held.keys()].sort((a, b) => a - b)[step.which % held.size] ?? -1;
  const { messageId = "none", receiptHandle = "garbage", deliveryAttempt = 1 } = held.get(n)?.systemProperties ?? {};
  const caller = side.grpc(step.client, step.consumer);
  return { caller, held, n, plan, deliveryAttempt, request: { ...names, messageId, receiptHandle } };
}

/** The `systemProperties` of the held messages whose invisible time was changed. */
const changed = new WeakSet<object>();

const complete = (view: object): Sighting => ({ view, isComplete: true });

type ConsumerKind =
  | "grpcSettings"
  | "grpcPresence"
  | "receive"
  | "probe"
  | "receiveInOrder"
  | "ack"
  | "changeInvisible"
  | "forward"
  | "expire";

export const GRPC_CONSUMERS: Players<ConsumerKind> = {
  grpcSettings: ({ sides }, { client, consumer }) =>
    onBoth(
      sides,
      async (side) => (await (consumer ? consumerOf(side, client, consumer) : producerOf(side, client))).settings,
    ),

  grpcPresence: ({ sides }, { client, consumer, terminates }) =>
    onBoth(sides, async (side) => {
      if (terminates) {
        await openTelemetry(side, client, "leaving", { clientType: ClientType.PRODUCER, publishing: {} });
        return protoView(await side.grpc(client, "leaving").call("NotifyClientTermination", {}, LIMITS));
      }
      const started = consumer && (await consumerOf(side, client, consumer));
      if (consumer === undefined) await producerOf(side, client);
      const clientType = consumer ? ClientType.SIMPLE_CONSUMER : ClientType.PRODUCER;
      const request = { group: started?.names.group, clientType };
      return protoView(await side.grpc(client, consumer ?? "producer").call("Heartbeat", request, LIMITS));
    }),

  receive: (game, step) =>
    actAndWatch(game, async (side) => {
      const look = receiver(side, step);
      // A backlog takes many receives, which must not use up the time for late messages.
      await look();
      return async () => complete((await look()).view);
    }),

  probe: ({ sides }, step) =>
    onBoth(sides, async (side) => {
      const { messages, view } = await receive(side, { ...step, consumer: "expiring" });
      return { ...view, count: messages.length };
    }),

  receiveInOrder: (game, { client }) =>
    actAndWatch(game, async (side) => {
      const request = { client, consumer: "ordered", batchSize: 1 } as const;
      const all: Message[] = [];
      const look = async (): Promise<Sighting> => {
        while ((await receive(side, request)).messages.length > 0) {
          const { caller, held, n, request: handle } = await heldBy(side, { ...request, which: 0 });
          await caller.ok("AckMessage", { ...handle, entries: [handle] }, LIMITS);
          all.push(held.get(n) as Message);
          held.delete(n);
        }
        // The sort keeps the order within each message group.
        const keyOf = (each: Message): string => each.systemProperties?.messageGroup ?? `none ${numberOf(each)}`;
        const sorted = all.toSorted((a, b) => keyOf(a).localeCompare(keyOf(b)));
        return complete({ received: sorted.map((each) => messageView(side, each, side.plan.consumers.ordered.topic)) });
      };
      await look();
      return look;
    }),

  ack: ({ sides }, step) =>
    onBoth(sides, async (side) => {
      const { caller, held, n, request } = await heldBy(side, step);
      const entries = step.handles.map((handle) => ({
        ...request,
        ...(handle === "garbage" && { receiptHandle: handle }),
      }));
      const ack = async () => {
        const answer = await caller.call("AckMessage", { ...request, entries }, LIMITS);
        const echoes = answer.entries.map(({ status, messageId, receiptHandle }, at) => ({
          status: protoView(status),
          isEcho: messageId === entries[at]?.messageId && receiptHandle === entries[at]?.receiptHandle,
        }));
        return { status: protoView(answer.status), entries: echoes };
      };
      if (step.handles.includes("own")) held.delete(n);
      return { ...(await ack()), repeated: step.repeats ? await ack() : undefined };
    }),

  changeInvisible: (game, step) =>
    actAndWatch(game, async (side) => {
      const { caller, held, n, plan, deliveryAttempt, request } = await heldBy(side, step);
      const dueMs = Date.now() + step.invisibleMs;
      const invisibleDuration = protoTimeOf(step.invisibleMs);
      const { status, receiptHandle } = await caller.call(
        "ChangeInvisibleDuration",
        { ...request, invisibleDuration },
        LIMITS,
      );
      const answer = { status: protoView(status), receiptHandle: receiptHandle && "a handle" };
      const isChanged = status?.code === Code.OK;
      const system = held.get(n)?.systemProperties;
      if (isChanged && system) changed.add(Object.assign(system, { receiptHandle }));
      const returns = isChanged && step.invisibleMs <= SHORT_DELAY_MS;
      // A push consumer changes the time only after a failure, and then drops the message.
      if (returns || (isChanged && plan.isPush)) held.delete(n);
      const dies = returns && deliveryAttempt === plan.attempts;
      const look = receiver(side, { client: step.client, consumer: step.consumer });
      const topics = step.consumer === "brief" ? (["briefDead"] as const) : [];
      const letters = arrivals(side, { topics, count: dies ? 1 : 0 }, () => answer);
      let isBackEarly = false;
      return async () => {
        const { all, view } = await look();
        const isBack = all.some((message) => numberOf(message) === n);
        isBackEarly ||= isBack && Date.now() < dueMs;
        const dead = await letters();
        const isComplete = dead.isComplete && (isBack || dies || !returns);
        return { view: { ...dead.view, ...view, isBackEarly }, isComplete };
      };
    }),

  forward: (game, step) =>
    actAndWatch(game, async (side) => {
      const { caller, held, n, deliveryAttempt, request } = await heldBy(side, step);
      const attempts = { deliveryAttempt, maxDeliveryAttempts: deliveryAttempt };
      const answer = await caller.call("ForwardMessageToDeadLetterQueue", { ...request, ...attempts }, LIMITS);
      const wasChanged = changed.has(held.get(n)?.systemProperties ?? {});
      const forwarded = { n: String(n), topic: request.topic.name, wasChanged };
      const view = { ...(protoView(answer) as object), forwarded };
      return arrivals(side, { topics: ["briefDead"], count: held.delete(n) ? 1 : 0 }, () => view);
    }),

  expire: (game, { client, message }) =>
    actAndWatch(game, async (side) => {
      await grpcSend(side, { client, topic: "main", messages: [message] });
      const stored = arrivals(side, { topics: ["main"], count: 1 }, () => ({}));
      const all: Message[] = [];
      let dueMs = 0;
      let isBackEarly = false;
      return async () => {
        const isFirst = all.length === 0;
        if (isFirst) dueMs = Date.now() + SHORT_DELAY_MS;
        const invisibleMs = isFirst ? SHORT_DELAY_MS : LONG_INVISIBLE_MS;
        all.push(
          ...(await receive(side, { client: (client + all.length) % 3, consumer: "expiring", invisibleMs })).messages,
        );
        isBackEarly ||= all.length > 1 && Date.now() < dueMs;
        const received = all.map((each) => messageView(side, each, "main"));
        return { view: { ...(await stored()).view, received, isBackEarly }, isComplete: all.length > 1 };
      };
    }),
};
