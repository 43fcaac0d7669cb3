/** The RocketMQ gRPC clients of the shared topic in a mixed run. */
import {
  ClientType,
  Code,
  Encoding,
  FilterType,
  type Message,
  MessageType,
  messagingService,
  protoTimeOf,
} from "../../../../src/protocols/rocketmq/listener/messages.ts";
import { EPOCH_MS } from "../../../../src/testing/kernel/machine.ts";
import type { Sent } from "../../../simulation/checkers/ledger/sent.ts";
import type { FeatureContext } from "../../../simulation/run/mix/feature.ts";
import {
  type Cast,
  complainOf,
  drawKey,
  happens,
  newKey,
  notForMqtt,
  pace,
  type RoleLife,
  type Stage,
} from "../../../simulation/run/stage/stage.ts";
import { dialAll, RocketmqCalls } from "./rocketmq-calls.ts";
import { TAGS } from "./rocketmq-plan.ts";

/** The default of `ClientConfiguration` in the official Java client. */
const ATTEMPTS = 3;
const WAIT_MS = 5_000;
const INVISIBLE_MS = 2_000;

/** Only the producers of RocketMQ set tags. Each key has one tag. */
export const tagOf = ({ key }: Sent): string | undefined =>
  /^(rocketmq|remoting)-/.test(key) ? TAGS[Number(/(\d)\D*$/.exec(key)?.[1]) % TAGS.length] : undefined;

/** A filter that skips most records, and one that skips none. */
export const drawFilter = ({ random, has }: FeatureContext) =>
  (has("rocketmq producer") || has("remoting producer")) && random.oneIn(2)
    ? { expression: "A || B", wants: (sent: Sent) => ["A", "B"].includes(tagOf(sent) ?? "") }
    : { expression: "*", wants: () => true };

const callsOf = ({ stage, process, random }: RoleLife): RocketmqCalls =>
  new RocketmqCalls({ process, random, channels: dialAll(stage, process), complain: complainOf(stage, "RocketMQ") });

/** Sends one message at a time, and repeats it after any failure. Only FIFO messages have a key in the log. */
export function producer(stage: Stage): Cast {
  const send = async (life: RoleLife, calls: RocketmqCalls): Promise<void> => {
    const kind = life.random.pick(["FIFO", "FIFO", "FIFO", "NORMAL", "DELAY"] as const) ?? "FIFO";
    const delayMs = kind === "DELAY" ? life.random.below(4_000) : undefined;
    const key = kind === "FIFO" ? drawKey(life, 6) : notForMqtt(newKey(life));
    const terms = { mayRepeat: true, followsFences: kind === "FIFO", delayMs, mayDelayAll: kind === "DELAY" };
    const sent = stage.ledger.begin(key, kind === "DELAY" ? "delayed" : "plain", terms);
    const nowMs = EPOCH_MS + Math.ceil(sent.sentMs);
    const systemProperties = {
      messageId: `M${stage.ledger.byValue.size}`,
      tag: tagOf(sent) ?? "",
      messageType: MessageType[kind],
      bodyEncoding: Encoding.IDENTITY,
      bornTimestamp: protoTimeOf(nowMs),
      ...(kind === "FIFO" && { messageGroup: key }),
      ...(delayMs !== undefined && { deliveryTimestamp: protoTimeOf(nowMs + delayMs) }),
    };
    const messages = [{ topic: { name: stage.topic }, body: Buffer.from(sent.value), systemProperties }];
    for (let attempt = 1; attempt <= ATTEMPTS && sent.outcome === "unknown"; attempt++) {
      const response = await calls.unary(messagingService.SendMessage, { messages });
      if (response?.entries[0]?.status?.code === Code.OK) sent.acknowledge();
      stage.count(attempt === 1 ? "rocketmq: sends" : "rocketmq: repeated sends");
    }
  };
  const produce = async (life: RoleLife): Promise<void> => {
    for (const calls = callsOf(life); life.isOn(); await pace(life, 200)) await send(life, calls);
  };
  return { writers: { "rocketmq-producer": { withoutQuire: produce } } };
}

/** Its first receive creates the group, during the faults. */
export const plainGroup = (stage: Stage, context: FeatureContext): Cast => group(stage, context, "Plain", "none");

export const fifoGroup = (stage: Stage, context: FeatureContext): Cast => ({
  ...group(stage, context, "Fifo", "key"),
  prepare: ({ topic }) => topic.queue("Fifo").create({ from: "earliest", order: "key", retries: { attempts: 1_000 } }),
});

/** A simple consumer, which leaves a failed message to the end of its invisible time. */
function group(stage: Stage, context: FeatureContext, name: string, order: "key" | "none"): Cast {
  const { expression, wants } = drawFilter(context);
  const guarantee = { order, delivery: "at least once", hasDelays: true, hasExpiry: true, wants } as const;
  const reading = stage.ledger.reading(`the RocketMQ group ${name}`, guarantee);
  const topic = { name: stage.topic };
  const filterExpression = { type: FilterType.TAG, expression };
  const request = {
    group: { name },
    messageQueue: { topic, id: -1 },
    filterExpression,
    batchSize: 16,
    longPollingTimeout: protoTimeOf(WAIT_MS),
    invisibleDuration: protoTimeOf(INVISIBLE_MS),
  };
  const entryOf = ({ systemProperties }: Message) => ({
    messageId: systemProperties?.messageId ?? "",
    receiptHandle: systemProperties?.receiptHandle ?? "",
  });
  const consume = async (life: RoleLife): Promise<void> => {
    const calls = callsOf(life);
    const subscription = { group: { name }, subscriptions: [{ topic, expression: filterExpression }] };
    calls.announce({ clientType: ClientType.SIMPLE_CONSUMER, pubSub: "subscription", subscription }, () => {});
    await life.pause(life.random.between(0, 3_000));
    while (life.isOn()) {
      const askedMs = stage.world.nowMs;
      const messages = await calls.receive(request, WAIT_MS);
      for (const { body, systemProperties } of messages ?? []) {
        // An earlier attempt may have begun before the expiry, and lost its answer.
        reading.start(String(body), (systemProperties?.deliveryAttempt ?? 0) > 1 ? 0 : askedMs);
        stage.count(`rocketmq: messages of ${name}`);
      }
      await life.pause(messages === undefined ? 500 : life.random.between(0, stage.areFaultsOver ? 0 : 300));
      const finished = messages?.filter(() => !happens(life, 15)) ?? [];
      if (finished.length === 0) continue;
      for (const { body } of finished) reading.finish(String(body));
      const ack = { topic, group: { name }, entries: finished.map(entryOf) };
      await calls.unary(messagingService.AckMessage, ack, Code.INVALID_RECEIPT_HANDLE, Code.MULTIPLE_RESULTS);
    }
  };
  return { readers: { [`rocketmq-${name}`]: { withoutQuire: consume } } };
}
