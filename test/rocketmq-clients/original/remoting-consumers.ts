/** The steps of Remoting consumers. */
import { setTimeout as sleep } from "node:timers/promises";
import { RequestCode } from "../../../src/protocols/rocketmq/listener/remoting/command.ts";
import { parseMessages, type RawFrame } from "../../protocols/rocketmq/support/remoting-frames.ts";
import { pullFrom } from "../../protocols/rocketmq/support/remoting-pulls.ts";
import { onBoth } from "../../support/finder/subject.ts";
import { until } from "../../support/until.ts";
import { actAndWatch, arrivals, type Players, type Sighting } from "./arrivals.ts";
import { EVERYTHING, type Filter } from "./plan.ts";
import { producerData, send, sendView, TO_MAIN } from "./remoting-sends.ts";
import { LONG_LEVEL, SHORT_DELAY_MS } from "./settings.ts";
import type { Side } from "./side.ts";
import type { Facts, Queue, Step } from "./step.ts";
import { frameView, storedView, timeView } from "./views.ts";

const LOOKUPS = {
  min: RequestCode.GET_MIN_OFFSET,
  max: RequestCode.GET_MAX_OFFSET,
  earliestTime: RequestCode.GET_EARLIEST_MSG_STORETIME,
} as const;

/** A client raises it with each change of its subscription. */
let lastVersion = 0;

/** Quire has no such answer. */
const FILTER_DATA_NOT_EXIST = 27;

function subscriptionOf(topic: string, { type, expression }: Filter, subVersion: number) {
  const isAll = type === "SQL92" || ["", "*"].includes(expression);
  const tagsSet = isAll ? [] : expression.split("||").flatMap((tag) => tag.trim() || []);
  const javaHashOf = (tag: string): number => [...tag].reduce((sum, char) => (31 * sum + char.charCodeAt(0)) | 0, 0);
  const subString = expression || "*";
  return { topic, subString, expressionType: type, subVersion, tagsSet, codeSet: tagsSet.map(javaHashOf) };
}

async function join(side: Side, client: number, filter = EVERYTHING, version = ++lastVersion): Promise<RawFrame> {
  const { consumeType, consumeFromWhere } = side.plan;
  const subscriptionDataSet = [
    subscriptionOf(await side.topic("main"), filter, version),
    subscriptionOf(await side.topic("retry"), EVERYTHING, version),
  ];
  const groupName = await side.group();
  const consumerDataSet = [
    { groupName, consumeType, consumeFromWhere, messageModel: "CLUSTERING", subscriptionDataSet },
  ];
  side.members.add(client);
  const body = { clientID: side.clientIdOf(client), consumerDataSet, ...producerData(side) };
  return await side.ask(client, RequestCode.HEART_BEAT, {}, body);
}

/** Returns a look at the group's members, and at the notices that the others get after a client has come or gone. */
function members(side: Side, client: number, hasChanged: boolean): (answer?: RawFrame) => () => Promise<Sighting> {
  const others = hasChanged ? [...side.members].filter((member) => member !== client).sort() : [];
  const starts = others.map((other) => side.client(other).commands.length);
  return (answer) => async () => {
    const consumerGroup = await side.group();
    const list = await side.ask((client + 1) % 3, RequestCode.GET_CONSUMER_LIST_BY_GROUP, { consumerGroup });
    const body = list.code === 0 ? JSON.parse(String(list.body)) : { consumerIdList: [] };
    body.consumerIdList.sort();
    const notices = others.map((other, at) => {
      const commands = side.client(other).commands.slice(starts[at]);
      const notice = commands.find(({ code }) => code === RequestCode.NOTIFY_CONSUMER_IDS_CHANGED);
      return notice && { ...frameView(notice), isBinary: "any" };
    });
    return {
      view: { ...(answer && frameView(answer)), list: { ...frameView(list), body }, notices },
      isComplete: body.consumerIdList.length === side.members.size && !notices.includes(undefined),
    };
  };
}

/** A broker of Quire may learn of an arrival together with the departure. Its clients then need no notice. */
async function untilSeenByAll(side: Side, client: number): Promise<void> {
  const fields = { consumerGroup: await side.group() };
  for (const member of side.members) {
    const list = () => side.ask(member, RequestCode.GET_CONSUMER_LIST_BY_GROUP, fields);
    await until(
      async () => (await list()).body.includes(side.clientIdOf(client)),
      "each member sees the one that leaves",
    );
  }
}

const queueFields = async (side: Side, { topic, queueId }: Queue) => ({ topic: await side.topic(topic), queueId });

/** What the rows need to know about the sequence. */
const factsOf = (side: Side, { topic, queueId }: Queue): Facts => ({
  hasLocked: side.hasLocked,
  startsAtTime: side.plan.consumeFromWhere === "CONSUME_FROM_TIMESTAMP",
  storesStart: side.plan.consumeType === "CONSUME_PASSIVELY" && side.plan.consumeFromWhere.endsWith("LAST_OFFSET"),
  hasQueue: queueId < side.queuesOf(topic) && side.isUsed(topic),
  end: side.stored(topic).filter((message) => message.queueId === queueId).length,
});

async function pull(side: Side, step: Omit<Step<"pull">, "kind">) {
  const { client, filter, filterIn, waitMs, commitOffset, isLite } = step;
  const subVersion = ++lastVersion;
  if (filterIn === "heartbeat") await join(side, client, filter, subVersion);
  const flags = [commitOffset !== undefined, waitMs !== undefined, filterIn === "pull", false, isLite];
  const answer = await side.ask(client, isLite ? RequestCode.LITE_PULL_MESSAGE : RequestCode.PULL_MESSAGE, {
    ...(await queueFields(side, step)),
    consumerGroup: filterIn === "nowhere" ? "Silent" : await side.group(),
    queueOffset: step.offset,
    maxMsgNums: step.count,
    sysFlag: flags.reduce((sum, isSet, bit) => sum + (isSet ? 1 << bit : 0), 0),
    commitOffset: commitOffset ?? 0,
    suspendTimeoutMillis: waitMs ?? 0,
    subscription: filterIn === "pull" ? filter.expression : undefined,
    subVersion,
    expressionType: filter.type,
  });
  const messages = parseMessages(answer.body).map((each) => storedView(side, each, client));
  return { ...frameView(answer), messages, facts: factsOf(side, step) };
}

/**
 * RocketMQ loses a new SQL filter if `ConsumerFilterManager.clean` runs while it compiles the topic's first one. A real
 * client then succeeds after its next heartbeat.
 */
async function pullWithKnownFilter(side: Side, step: Step<"pull">) {
  const answer = await pull(side, step);
  return answer.code === FILTER_DATA_NOT_EXIST && step.filterIn === "heartbeat" ? await pull(side, step) : answer;
}

/** The brokers may divide the messages differently, so this goes on like a consumer, and lists all that it gets. */
async function pullToEnd(side: Side, step: Step<"pull">) {
  const first = await pullWithKnownFilter(side, step);
  const { commitOffset, waitMs: _, ...again } = step;
  const committed = commitOffset === undefined ? undefined : await queryOffset(side, step.client, step, false);
  const toEnd = [...first.messages];
  for (let last = first; last.code === 0 || last.code === 20; toEnd.push(...last.messages)) {
    const offset = Number(last.fields["nextBeginOffset"]);
    if (offset >= first.facts.end) break;
    last = await pull(side, { ...again, offset, count: 32 });
  }
  const listed = toEnd.map(({ properties: { n, amount, city } }) => ({ properties: { n, amount, city } }));
  return { ...first, committed, toEnd: listed };
}

async function queryOffset(side: Side, client: number, queue: Queue, setZeroIfNotFound?: boolean) {
  const fields = { ...(await queueFields(side, queue)), consumerGroup: await side.group(), setZeroIfNotFound };
  const answer = await side.ask(client, RequestCode.QUERY_CONSUMER_OFFSET, fields);
  return { ...frameView(answer), facts: factsOf(side, queue) };
}

type ConsumerKind =
  | "join"
  | "leave"
  | "pull"
  | "wake"
  | "checkFilter"
  | "queryOffset"
  | "updateOffset"
  | "lookUp"
  | "search"
  | "lock"
  | "sendBack"
  | "sendToRetry";

export const REMOTING_CONSUMERS: Players<ConsumerKind> = {
  join: (game, { client }) =>
    actAndWatch(game, async (side) => members(side, client, !side.members.has(client))(await join(side, client))),

  leave: (game, { client, closes }) =>
    actAndWatch(game, async (side) => {
      if (side.members.has(client)) await untilSeenByAll(side, client);
      const look = members(side, client, side.members.delete(client));
      if (closes) {
        side.client(client).close();
        return look();
      }
      const fields = { clientID: side.clientIdOf(client), consumerGroup: await side.group() };
      return look(await side.ask(client, RequestCode.UNREGISTER_CLIENT, fields));
    }),

  pull: ({ sides }, step) => onBoth(sides, (side) => pullToEnd(side, step)),

  wake: (game, { client, sender, message }) =>
    actAndWatch(game, async (side) => {
      await Promise.all([side.topic("main"), side.group()]);
      const offset = side.stored("main").filter(({ queueId }) => queueId === 0).length;
      const request = { ...TO_MAIN, client, offset, count: 32, filter: EVERYTHING, isLite: false, waitMs: 20_000 };
      const pulling = pull(side, { ...request, filterIn: "pull" });
      // The pull usually waits by then. If it does not, the answer is the same.
      await sleep(30);
      const answer = await send(side, { ...TO_MAIN, client: sender }, message);
      const pulled = await pulling;
      return arrivals(side, { topics: ["main"], count: 1 }, (all) => ({ ...sendView(answer, all), pulled }));
    }),

  checkFilter: ({ sides }, { client, filter }) =>
    onBoth(sides, async (side) => {
      const subscriptionData = subscriptionOf(await side.topic("main"), filter, 1);
      const body = { clientId: side.clientIdOf(client), group: await side.group(), subscriptionData };
      return frameView(await side.ask(client, RequestCode.CHECK_CLIENT_CONFIG, {}, body));
    }),

  queryOffset: ({ sides }, step) =>
    onBoth(sides, (side) => queryOffset(side, step.client, step, step.setZeroIfNotFound)),

  updateOffset: ({ sides }, step) =>
    onBoth(sides, async (side) => {
      const fields = { ...(await queueFields(side, step)), consumerGroup: await side.group() };
      const code = RequestCode.UPDATE_CONSUMER_OFFSET;
      const answer = await side.ask(step.client, code, { ...fields, commitOffset: step.offset });
      return { ...frameView(answer), committed: await queryOffset(side, (step.client + 1) % 3, step, false) };
    }),

  lookUp: ({ sides }, step) =>
    onBoth(sides, async (side) => {
      const answer = await side.ask(step.client, LOOKUPS[step.what], await queueFields(side, step));
      const ms = Number(answer.fields["timestamp"]);
      const first = side.stored(step.topic).find(({ queueId }) => queueId === step.queueId);
      const timestamp = ms === first?.storeMs ? "that of the first message" : timeView(side, ms);
      return { ...frameView(answer, { timestamp }), facts: factsOf(side, step) };
    }),

  search: ({ sides }, step) =>
    onBoth(sides, async (side) => {
      const { time, boundaryType } = step;
      const all = side.stored(step.topic).filter(({ queueId }) => queueId === step.queueId);
      const ofMessage = typeof time === "number" ? all[time % all.length]?.storeMs : undefined;
      const timestamp = ofMessage ?? (time === "after" ? Date.now() + 60_000 : side.plan.bornMs);
      const fields = { ...(await queueFields(side, step)), timestamp, boundaryType };
      const answer = await side.ask(step.client, RequestCode.SEARCH_OFFSET_BY_TIMESTAMP, fields);
      return { ...frameView(answer), facts: factsOf(side, step) };
    }),

  lock: ({ sides }, { client, queueIds, unlocks }) =>
    onBoth(sides, async (side) => {
      const topic = await side.topic("main");
      await join(side, client);
      side.hasLocked = true;
      const mqSet = queueIds.map((queueId) => ({ topic, brokerName: "quire", queueId }));
      const request = { consumerGroup: await side.group(), clientId: side.clientIdOf(client), mqSet };
      const answer = await side.ask(
        client,
        unlocks ? RequestCode.UNLOCK_BATCH_MQ : RequestCode.LOCK_BATCH_MQ,
        {},
        request,
      );
      const body = answer.body.length === 0 ? undefined : JSON.parse(String(answer.body));
      body?.lockOKMQSet.sort((a: Queue, b: Queue) => a.queueId - b.queueId);
      return { ...frameView(answer), body, queues: side.plan.queues };
    }),

  sendBack: (game, { client, topic, which, level, retriesMax }) =>
    actAndWatch(game, async (side) => {
      await join(side, client);
      const group = await side.group();
      const { queueId = 0, queueOffset = 0 } = side.stored(topic)[which % side.stored(topic).length] ?? {};
      // In Quire, a position depends on the group and the language of its reader.
      const options = { group, fields: { queueId, maxMsgNums: 1 } };
      const [message] = (await pullFrom(side.client(client), await side.topic(topic), queueOffset, options)).messages;
      const startMs = Date.now();
      const answer = await side.ask(client, RequestCode.CONSUMER_SEND_MSG_BACK, {
        group,
        offset: message?.position ?? 2 ** 34,
        originTopic: await side.topic("main"),
        originMsgId: message?.properties["UNIQ_KEY"] ?? "none",
        delayLevel: level,
        maxReconsumeTimes: retriesMax,
        unitMode: false,
      });
      const retries = message?.reconsumeTimes ?? 0;
      const isDead = level < 0 || retries >= retriesMax;
      const count = answer.code === 0 && (isDead || (level || 3 + retries) < LONG_LEVEL) ? 1 : 0;
      const dueMs = isDead ? undefined : startMs + SHORT_DELAY_MS;
      return arrivals(side, { topics: ["retry", "dead"], count, dueMs }, () => frameView(answer));
    }),

  sendToRetry: (game, { client, message, reconsumeTimes, retriesMax }) =>
    actAndWatch(game, async (side) => {
      await join(side, client);
      const properties = { RETRY_TOPIC: await side.topic("main"), DELAY: String(2 + reconsumeTimes) };
      const sending = { ...TO_MAIN, topic: "retry", client, reconsumeTimes } as const;
      const answer = await send(side, sending, message, { properties, retriesMax });
      return arrivals(side, { topics: ["retry", "dead"], count: answer.code === 0 ? 1 : 0 }, () => sendView(answer));
    }),
};
