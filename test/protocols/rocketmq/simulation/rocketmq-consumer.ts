import { consumeLimits } from "../../../../src/protocols/rocketmq/listener/consume/consume-limits.ts";
import {
  ClientType,
  Code,
  type Message,
  messagingService,
  protoTimeOf,
  type Status,
} from "../../../../src/protocols/rocketmq/listener/messages.ts";
import type { Answer, Delivery } from "./rocketmq-history.ts";
import { RETRY_MS, type RocketmqLife } from "./rocketmq-life.ts";
import { type RocketmqGroup, TOPIC } from "./rocketmq-plan.ts";

const topic = { name: TOPIC };
const WAIT_MS = 5_000;
/** The pause of the official clients. */
const FAILED_RECEIVE_MS = 1_000;
/** The invisible time that a consumer sets after a failure. */
const BACKOFF_MS = 100;
/** A push consumer keeps a message at least this long, even if it loses all connections. */
const PUSHED_MS = 4_000;
const SLOW_HANDLER_MS = consumeLimits.renewedMs + 3_000;
const HOLD_STEP_MS = 1_000;
/** The time that remains, at least, if the renewing broker ends within the next step. */
const RENEWED_REST_MS = consumeLimits.renewedMs - consumeLimits.renewAfterMs - HOLD_STEP_MS;

/**
 * Receives like a simple consumer, or like a push consumer, whose messages the broker renews and which repeats the id
 * of a failed receive.
 */
export async function consume(life: RocketmqLife, group: RocketmqGroup): Promise<void> {
  const { run, calls, random, pause, now, isOn } = life;
  const { name, isPush, filter } = group;
  if (!group.isPrepared && life.number === 1) await pause(random.between(0, 5_000));
  const subscription = { group: { name }, subscriptions: [{ topic, expression: filter }] };
  calls.announce(
    {
      clientType: isPush ? ClientType.PUSH_CONSUMER : ClientType.SIMPLE_CONSUMER,
      pubSub: "subscription",
      subscription,
    },
    () => {},
  );
  const common = {
    group: { name },
    messageQueue: { topic, id: -1 },
    filterExpression: filter,
    longPollingTimeout: protoTimeOf(WAIT_MS),
  };
  let attemptId = random.uuid();
  while (isOn()) {
    const [askedMs, invisibleMs] = [now(), isPush ? PUSHED_MS : drawInvisibleMs(life)];
    const own = isPush ? { autoRenew: true, attemptId } : { invisibleDuration: protoTimeOf(invisibleMs) };
    const messages = await calls.receive({ ...common, ...own, batchSize: random.pick([1, 4, 32]) ?? 1 }, WAIT_MS);
    // The network alone loses few answers. After the faults, only the repeated id brings back those of a push consumer.
    const isLost = (): boolean =>
      run.phase === "faults" ? random.oneIn(15) : run.phase === "last" && isPush && random.oneIn(4);
    if (messages === undefined || isLost()) await pause(FAILED_RECEIVE_MS);
    else {
      attemptId = random.uuid();
      const receive = { group, askedMs, receivedMs: now(), invisibleUntilMs: askedMs + invisibleMs };
      for (const delivery of messages.flatMap((message) => record(life, message, receive) ?? []))
        life.detach(handle(life, delivery, group));
      // Messages gather meanwhile, and then share a lease.
      if (run.phase === "faults" && random.oneIn(3)) await pause(random.between(0, 1_500));
    }
  }
}

const drawInvisibleMs = ({ random }: RocketmqLife): number => random.pick([1_000, 3_000, 10_000]) ?? 0;

function record(
  { run }: RocketmqLife,
  { systemProperties, body }: Message,
  receive: Omit<Delivery, "sent" | "attempt" | "handle">,
): Delivery | undefined {
  const { messageId, queueId, queueOffset, deliveryAttempt = 0, receiptHandle = "" } = systemProperties ?? {};
  const sent = run.ledger.identify(messageId, body);
  if (sent === undefined) return undefined;
  const delivery = { sent, attempt: deliveryAttempt, handle: receiptHandle, ...receive };
  run.ledger.logged(sent, `${queueId}/${queueOffset}`);
  run.ledger.delivered(delivery);
  return delivery;
}

/** Outlasts the invisible time. The renewals end with their broker, which may be restarted even after the faults. */
async function holdForLong({ run, pause, now }: RocketmqLife, delivery: Delivery): Promise<void> {
  const brokers = run.runningBrokers();
  const endMs = now() + SLOW_HANDLER_MS;
  while (now() < endMs) {
    if (brokers.every(({ isAlive }) => isAlive)) delivery.invisibleUntilMs = Math.min(endMs, now() + RENEWED_REST_MS);
    await pause(HOLD_STEP_MS);
  }
}

async function handle(life: RocketmqLife, delivery: Delivery, { isPush, isFifo }: RocketmqGroup): Promise<void> {
  const { run, random, pause, now } = life;
  const sometimes = (onceIn: number): boolean => run.phase === "faults" && random.oneIn(onceIn);
  if (isPush && run.phase === "last" && run.awaitsSlowHandler && delivery.sent.sentMs > delivery.askedMs) {
    run.awaitsSlowHandler = false;
    run.ledger.count("slow handlers");
    await holdForLong(life, delivery);
  } else if (sometimes(5)) {
    do {
      if (!isPush && random.oneIn(2)) await change(life, delivery, drawInvisibleMs(life));
      await pause(random.between(0, 1.2 * Math.max(1_000, delivery.invisibleUntilMs - now())));
    } while (sometimes(3));
  }
  if (!delivery.sent.alwaysFails && !sometimes(8)) await end(life, delivery, "ack");
  else if (isPush && isFifo) await end(life, delivery, "forward");
  // A simple consumer may also wait for the end of the invisible time.
  else if (isPush || !sometimes(3)) await change(life, delivery, sometimes(3) ? drawInvisibleMs(life) : BACKOFF_MS);
}

function change(life: RocketmqLife, delivery: Delivery, invisibleMs: number): Promise<void> {
  const request = { ...requestOf(delivery), invisibleDuration: protoTimeOf(invisibleMs) };
  const call = () => life.calls.unary(messagingService.ChangeInvisibleDuration, request, Code.INVALID_RECEIPT_HANDLE);
  return untilAnswered(life, () => life.run.ledger.changing(delivery, invisibleMs), call);
}

function end(life: RocketmqLife, delivery: Delivery, kind: "ack" | "forward"): Promise<void> {
  const { calls, run } = life;
  const request = requestOf(delivery);
  const ack = () =>
    calls.unary(messagingService.AckMessage, { ...request, entries: [request] }, Code.INVALID_RECEIPT_HANDLE);
  const forward = () =>
    calls.unary(messagingService.ForwardMessageToDeadLetterQueue, request, Code.INVALID_RECEIPT_HANDLE);
  return untilAnswered(life, () => run.ledger.ending(delivery, kind), kind === "ack" ? ack : forward);
}

const requestOf = ({ group, sent, handle }: Delivery) => ({
  topic,
  group: { name: group.name },
  messageId: sent.id,
  receiptHandle: handle,
});

type Call = () => Promise<{ readonly status: Status | null } | undefined>;

async function untilAnswered(
  { pause }: RocketmqLife,
  begin: () => (answer: Answer) => void,
  call: Call,
): Promise<void> {
  for (; ; await pause(RETRY_MS)) {
    const answered = begin();
    const code = (await call())?.status?.code;
    if (code === Code.OK) return answered("ok");
    if (code === Code.INVALID_RECEIPT_HANDLE) return answered("invalid");
    answered("unknown");
  }
}
