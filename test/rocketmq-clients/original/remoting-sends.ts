/** The steps of Remoting producers. */
import { deflateSync } from "node:zlib";
import { RequestCode } from "../../../src/protocols/rocketmq/listener/remoting/command.ts";
import type { RawFields } from "../../protocols/rocketmq/support/remoting-client.ts";
import {
  batchBody,
  parseMessages,
  propertiesText,
  type RawFrame,
  type RawMessage,
  type Texts,
} from "../../protocols/rocketmq/support/remoting-frames.ts";
import { onBoth } from "../../support/finder/subject.ts";
import { until } from "../../support/until.ts";
import { actAndWatch, arrivals, noteRecall, type Players, RECALLED_DELAY_MS } from "./arrivals.ts";
import { LONG_LEVEL, SHORT_DELAY_MS } from "./settings.ts";
import { answered, type Side } from "./side.ts";
import type { Delay, RemotingMessage, Sending, When } from "./step.ts";
import { frameView, hostView, offsetIdsView, positionIn, propertiesView, storedView, timeView } from "./views.ts";

const DAY_MS = 86_400_000;
export const DELAYS_MS = { past: -60_000, soon: SHORT_DELAY_MS, never: DAY_MS / 2, beyond: 400 * DAY_MS, garbage: 0 };
const LEVELS: Readonly<Record<When, number>> = { past: 0, soon: 2, never: LONG_LEVEL, beyond: 99, garbage: 0 };
const PREPARED = 4;
const OUTCOMES = { commit: 8, rollback: 12, unknown: 0 } as const;
const SHORT_NAMES = "abcdefghijklm";
export const TO_MAIN: Sending = { topic: "main", queueId: 0, hasLongNames: false };

export const bodyOf = ({ n, bytes }: Pick<RemotingMessage, "n" | "bytes">): Buffer =>
  Buffer.alloc(bytes, `${n} \xff\0`, "latin1");

export const propertiesOf = ({ n, properties, padding }: Omit<RemotingMessage, "flag">): Texts => ({
  n: String(n),
  ...properties,
  ...(padding !== undefined && { padding: "p".repeat(padding) }),
});

function delayProperty({ property, when }: Delay, nowMs: number): Texts {
  const ms = DELAYS_MS[when];
  const values = { DELAY: LEVELS[when], TIMER_DELAY_SEC: ms / 1_000, TIMER_DELAY_MS: ms, TIMER_DELIVER_MS: nowMs + ms };
  return { [property]: when === "garbage" ? "soon" : String(values[property]), when };
}

interface Extras {
  readonly properties?: Texts;
  readonly sysFlag?: number;
  readonly body?: Buffer;
  readonly retriesMax?: number;
  readonly form?: "batch" | "reply";
}

const producerGroupOf = ({ plan }: Side): string => `Producers_${plan.name}`;

export async function send(
  side: Side,
  { client, topic, queueId, hasLongNames, reconsumeTimes = 0 }: Sending & { readonly client: number },
  message: RemotingMessage,
  { properties, sysFlag = 0, body = bodyOf(message), retriesMax, form }: Extras = {},
): Promise<RawFrame> {
  const long: RawFields = {
    producerGroup: producerGroupOf(side),
    topic: form === "reply" ? "quire_REPLY_TOPIC" : await side.topic(topic),
    defaultTopic: "TBW102",
    defaultTopicQueueNums: 4,
    queueId,
    sysFlag,
    bornTimestamp: side.plan.bornMs,
    flag: message.flag,
    properties: propertiesText(form === "batch" ? { WAIT: "true" } : { ...propertiesOf(message), ...properties }),
    reconsumeTimes,
    unitMode: false,
    maxReconsumeTimes: retriesMax,
    batch: form === "batch",
  };
  const short = Object.fromEntries(Object.values(long).map((value, at) => [SHORT_NAMES[at], value]));
  const [longCode, shortCode] =
    form === "reply"
      ? [RequestCode.SEND_REPLY_MESSAGE, RequestCode.SEND_REPLY_MESSAGE_V2]
      : [RequestCode.SEND_MESSAGE, form === "batch" ? RequestCode.SEND_BATCH_MESSAGE : RequestCode.SEND_MESSAGE_V2];
  return await side.ask(client, hasLongNames ? longCode : shortCode, hasLongNames ? long : short, body);
}

/** A message that waits has its place in one of RocketMQ's own topics, which all sequences share. */
export function sendView(answer: RawFrame, arrived?: readonly RawMessage[]) {
  const { msgId = "", transactionId = "" } = answer.fields;
  return frameView(answer, {
    msgId: offsetIdsView(msgId, arrived ?? []),
    transactionId: /^[0-9A-F]{32,}$/.test(transactionId) ? "a generated id" : transactionId,
    recallHandle: "a handle",
    ...(arrived === undefined && { queueOffset: "any" }),
  });
}

/** RocketMQ learns of a producer only through its heartbeat. */
export const producerData = (side: Side) => ({ producerDataSet: [{ groupName: producerGroupOf(side) }] });
const announce = (side: Side, client: number): Promise<RawFrame> =>
  side.ask(client, RequestCode.HEART_BEAT, {}, { clientID: side.clientIdOf(client), ...producerData(side) });

async function commandOf(side: Side, client: number, isMeant: (command: RawFrame) => boolean): Promise<RawFrame> {
  const { commands } = side.client(client);
  await until(() => commands.some(isMeant), "the broker sends its command");
  return commands.splice(commands.findIndex(isMeant), 1)[0] as RawFrame;
}

/** Any producer of the group may be asked. */
async function checkOf(side: Side, n: number): Promise<{ client: number; check: RawFrame }> {
  const isMeant = ({ code, body }: RawFrame): boolean =>
    code === RequestCode.CHECK_TRANSACTION_STATE && parseMessages(body)[0]?.properties["n"] === String(n);
  const asked = (): number => [0, 1, 2].findIndex((client) => side.client(client).commands.some(isMeant));
  await until(() => asked() >= 0, "a producer is asked for the outcome");
  const client = asked();
  return { client, check: await commandOf(side, client, isMeant) };
}

function checkView(side: Side, { client, check }: { client: number; check: RawFrame }) {
  const anyPlace = { commitLogOffset: "any", tranStateTableOffset: "any" };
  const { isBinary: _, ...view } = frameView(check, {
    ...anyPlace,
    offsetMsgId: offsetIdsView(check.fields["offsetMsgId"] ?? "", []),
  });
  const messages = parseMessages(check.body).map((half) => ({ ...storedView(side, half, client), queueOffset: "any" }));
  return { ...view, messages };
}

type SendKind = "route" | "send" | "batch" | "transaction" | "recall" | "request" | "bare";

export const REMOTING_SENDS: Players<SendKind> = {
  route: ({ sides }, { client, topic, isStandardOnly }) =>
    onBoth(sides, async (side) => {
      const fields = { topic: topic === "TBW102" ? topic : await side.topic(topic) };
      const nameServer = side.broker.connectToNameServer(client, side.plan.clients[client]);
      side.onClose(() => nameServer.close());
      const answer = await answered(
        nameServer.request(RequestCode.GET_ROUTEINFO_BY_TOPIC, { ...fields, acceptStandardJsonOnly: isStandardOnly }),
      );
      const text = String(answer.body).replace(side.broker.addressOf(client), "the broker");
      const route = text === "" ? undefined : JSON.parse(text.replace("{0:", '{"0":'));
      return { ...frameView(answer), route, isStandardJson: !text.includes("{0:") };
    }),

  send(game, step) {
    const { message, compression, delay } = step;
    const nowMs = Date.now();
    const waits = delay !== undefined && delay.when !== "past";
    return actAndWatch(game, async (side) => {
      const answer = await send(side, step, message, {
        ...(delay && { properties: delayProperty(delay, nowMs) }),
        ...(compression !== undefined && { sysFlag: compression, body: deflateSync(bodyOf(message)) }),
      });
      const count = answer.code === 0 && (!waits || delay.when === "soon") ? 1 : 0;
      const dueMs = waits ? nowMs + SHORT_DELAY_MS : undefined;
      return arrivals(side, { topics: ["main"], count, dueMs }, (all) => sendView(answer, waits ? undefined : all));
    });
  },

  batch: (game, step) =>
    actAndWatch(game, async (side) => {
      const parts = step.messages.map((each) => ({ ...each, body: bodyOf(each), properties: propertiesOf(each) }));
      const answer = await send(side, step, step.messages[0] as RemotingMessage, {
        form: "batch",
        body: batchBody(parts),
      });
      const count = answer.code === 0 ? parts.length : 0;
      return arrivals(side, { topics: ["main"], count }, (all) => sendView(answer, all));
    }),

  transaction: (game, step) =>
    actAndWatch(game, async (side) => {
      const { client, message, awaitsCheck, outcome } = step;
      const producerGroup = producerGroupOf(side);
      await announce(side, client);
      const properties = { UNIQ_KEY: `ID${message.n}`, TRAN_MSG: "true", PGROUP: producerGroup };
      const answer = await send(side, step, message, { properties, sysFlag: PREPARED });
      if (answer.code !== 0) return arrivals(side, { topics: ["main"], count: 0 }, () => sendView(answer));
      const asked = awaitsCheck ? await checkOf(side, message.n) : undefined;
      const before = (await side.readNew("main")).length;
      const { msgId = "", queueOffset, transactionId } = answer.fields;
      const fields = {
        ...(asked?.check.fields ?? { commitLogOffset: positionIn(msgId), tranStateTableOffset: queueOffset }),
        transactionId: asked?.check.fields["transactionId"] ?? transactionId,
        topic: await side.topic("main"),
        producerGroup,
        msgId: properties.UNIQ_KEY,
        commitOrRollback: OUTCOMES[outcome],
        fromTransactionCheck: awaitsCheck,
      };
      // RocketMQ does not answer an unknown outcome.
      if (outcome === "unknown") side.client(client).oneWay(RequestCode.END_TRANSACTION, fields);
      const end = outcome === "unknown" ? undefined : await side.ask(client, RequestCode.END_TRANSACTION, fields);
      const view = { ...sendView(answer), before, check: asked && checkView(side, asked), end: end && frameView(end) };
      return arrivals(side, { topics: ["main"], count: outcome === "commit" ? 1 : 0 }, () => view);
    }),

  async recall(game, { client, message, handle }) {
    await onBoth(game.sides, (side) => side.topic("main"));
    const delays = { own: RECALLED_DELAY_MS, late: SHORT_DELAY_MS, garbage: DAY_MS, otherTopic: DAY_MS };
    const dueMs = Date.now() + delays[handle];
    return await actAndWatch(game, async (side) => {
      const properties = { UNIQ_KEY: `ID${message.n}`, TIMER_DELIVER_MS: String(dueMs) };
      const answer = await send(side, { ...TO_MAIN, client }, message, { properties });
      if (handle === "late") await until(() => Date.now() > dueMs + SHORT_DELAY_MS);
      const recalled = await side.ask((client + 1) % 3, RequestCode.RECALL_MESSAGE, {
        producerGroup: producerGroupOf(side),
        topic: await side.topic(handle === "otherTopic" ? "spread" : "main"),
        recallHandle: handle === "garbage" ? "garbage" : (answer.fields["recallHandle"] ?? "none"),
      });
      if (handle === "own") noteRecall(game, dueMs);
      const count = handle === "late" && answer.code === 0 ? 1 : 0;
      return arrivals(side, { topics: ["main"], count }, () => ({ ...sendView(answer), recall: frameView(recalled) }));
    });
  },

  request: (game, step) =>
    actAndWatch(game, async (side) => {
      const { client, message, replier, isAwaited } = step;
      await announce(side, client);
      const ids = { CORRELATION_ID: `C${message.n}`, REPLY_TO_CLIENT: side.clientIdOf(client), TTL: "120000" };
      const answer = await send(side, step, message, { properties: ids });
      const isPushed = isAwaited && answer.code === 0;
      const properties = { ...ids, MSG_TYPE: "reply", ...(!isPushed && { REPLY_TO_CLIENT: "gone" }) };
      const small = { n: message.n, flag: message.flag, bytes: 9, properties: { UNIQ_KEY: `REPLY${message.n}` } };
      const replying = send(side, { ...step, client: replier, queueId: 0 }, small, { properties, form: "reply" });
      const isReply = ({ code }: RawFrame): boolean => code === RequestCode.PUSH_REPLY_MESSAGE_TO_CLIENT;
      const pushed = isPushed ? await commandOf(side, client, isReply) : undefined;
      if (pushed?.flag === 0) side.client(client).confirm(pushed);
      const reply = sendView(await replying);
      const view = { reply, pushed: pushed && pushedView(side, pushed, replier) };
      const count = answer.code === 0 ? 1 : 0;
      return arrivals(side, { topics: ["main"], count }, (all) => ({ ...sendView(answer, all), ...view }));
    }),

  bare: ({ sides }, { client, code }) =>
    onBoth(sides, (side) => side.ask(client, code).then(frameView, (error: Error) => ({ silence: error.message }))),
};

function pushedView(side: Side, pushed: RawFrame, replier: number) {
  const { properties = "", bornHost = "", storeHost = "", storeTimestamp } = pushed.fields;
  const pairs = properties.split("\u0002").flatMap((pair) => (pair === "" ? [] : [pair.split("\u0001")]));
  const { isBinary: _, ...view } = frameView(pushed, {
    properties: propertiesView(side, Object.fromEntries(pairs)),
    bornHost: hostView(side, bornHost, replier),
    storeHost: hostView(side, storeHost, replier),
    storeTimestamp: timeView(side, Number(storeTimestamp)),
  });
  return { ...view, body: pushed.body.toString("latin1") };
}
