/** Draws the steps of a sequence. Values at which the brokers' states part are rare, so that most sequences go on. */
import type { Dice } from "../../support/finder/dice.ts";
import { LONG_INVISIBLE_MS } from "./grpc-consumers.ts";
import { EVERYTHING, EXPIRING_TAG, FILTERS, type Filter, NO_INTEGER, type TopicRole } from "./plan.ts";
import { BODY_BYTES_MAX, INVISIBLE_MS_MIN, LONG_LEVEL, SHORT_DELAY_MS } from "./settings.ts";
import type { Side } from "./side.ts";
import type { Ending, GrpcMessage, GrpcSteps, Queue, RemotingMessage, RemotingSteps, Sending, Step } from "./step.ts";

/** `side` is the original's, and `n` a number from which the step may number up to 100 messages. */
interface Table {
  readonly dice: Dice;
  readonly side: Side;
  readonly n: number;
}

type Draws<Steps> = { readonly [Kind in keyof Steps]: readonly [weight: number, (table: Table) => Steps[Kind]] };

const HOUR_MS = 3_600_000;
const BAD_FILTERS: readonly Filter[] = [
  { type: "TAG", expression: "||" },
  { type: "TAG", expression: "Paid | Shipped" },
  ...["n >", "city = Oslo'", "n IN (1, 2)", "city LIKE 'O%'", "city > 'A'", "n = amount", "", "n + 1 > 2"].map(
    (expression) => ({ type: "SQL92", expression }) as const,
  ),
];

const sometimes = <T extends object>(dice: Dice, n: number, part: () => T): T | undefined =>
  dice.oneIn(n) ? part() : undefined;
const oddTopic = (dice: Dice): TopicRole => dice.of("missing", "missing", "invalid", "overlong");
const tagOf = (dice: Dice): string => dice.of("Paid", "Paid", "Shipped", "Ünï", "two words");

function contentOf({ dice, n }: Table, isPlain: boolean) {
  const properties = {
    ...sometimes(dice, 2, () => ({ city: dice.of("Oslo", "Köln", "東京", " ") })),
    ...sometimes(dice, 2, () => ({ amount: dice.oneIn(50) ? NO_INTEGER : dice.of("0", "5", "10", "-3") })),
    ...sometimes(dice, 4, () => ({ urgent: dice.of("true", "false", "TRUE") })),
    ...sometimes(dice, 8, () => ({ [dice.of("quire-own", "rocketmq-tag", "a.b c", "__proto", "ключ")]: "x" })),
  };
  if (isPlain) return { n, properties, bytes: dice.of(1, 20, 300) };
  const bytes = dice.weighted([
    [60, dice.of(1, 20, 300)],
    [6, dice.of(4_096, BODY_BYTES_MAX - 1_000)],
    [1, dice.of(0, dice.around(BODY_BYTES_MAX))],
  ]);
  const many = sometimes(dice, 40, () => Array.from({ length: dice.of(81, 120, 130) }, (_, at) => [`p${at}`, "v"]));
  const padding = bytes < 5_000 && dice.oneIn(25) ? { padding: dice.of(15_000, 15_000, 17_000, 31_000, 32_768) } : {};
  return { n, bytes, properties: { ...properties, ...Object.fromEntries(many ?? []) }, ...padding };
}

function remotingMessage(table: Table, isPlain = false): RemotingMessage {
  const { dice, n } = table;
  const content = contentOf(table, isPlain);
  const properties = {
    ...content.properties,
    ...(!dice.oneIn(15) && { UNIQ_KEY: `ID${n}` }),
    ...(!dice.oneIn(3) && { TAGS: tagOf(dice) }),
    ...sometimes(dice, 2, () => ({ WAIT: dice.of("true", "true", "false") })),
    ...sometimes(dice, 3, () => ({ KEYS: dice.of("k1", "k1 k2", "k1 ", "[k] 2") })),
    ...sometimes(dice, 8, () => ({ __SHARDINGKEY: dice.of("left", "right") })),
    ...sometimes(dice, 12, () => ({ TRACE_CONTEXT: "00-trace-01" })),
    ...sometimes(dice, 20, () => ({ [dice.of("BUYER_ID", "MSG_REGION", "TRACE_ON", "CLUSTER", "MAX_OFFSET")]: "7" })),
  };
  return { ...content, properties, flag: dice.of(0, 0, 0, 7, -1, 2 ** 31 - 1) };
}

function grpcMessage(table: Table, isPlain = false): GrpcMessage {
  const { dice, n } = table;
  const message: GrpcMessage = {
    ...contentOf(table, isPlain),
    id: `ID${n}`,
    ...(!dice.oneIn(3) && { tag: tagOf(dice) }),
    ...sometimes(dice, 3, () => ({ keys: dice.of(["k1"], ["k1", "k2"], ["[k]"]) })),
    ...sometimes(dice, 8, () => ({ traceContext: "00-trace-01" })),
    ...(!dice.oneIn(6) && { bornHost: dice.of("shop", "10.1.2.3") }),
  };
  if (isPlain) return message;
  const withProperty = (name: string, value: string) => ({ properties: { ...message.properties, [name]: value } });
  const odd = dice.of<Partial<GrpcMessage>>(
    { tag: dice.of("", " ", "a|b", "a\tb") },
    { keys: dice.of([" "], ["a\nb"], ["a b"], [""]) },
    { id: dice.of("", " ", "i".repeat(dice.around(96))) },
    { messageGroup: dice.of(" ", "a\tb", "g".repeat(dice.around(64))) },
    { messageType: dice.of(0, 2, 3) },
    { priority: dice.of(0, 5) },
    withProperty(dice.of("TAGS", "KEYS", "DELAY", "WAIT", "a\tb"), "1"),
    withProperty("note", dice.of("", "a\nb")),
  );
  return {
    ...message,
    ...sometimes(dice, 3, () => ({ messageGroup: dice.of("left", "right") })),
    ...sometimes(dice, 10, () => ({ isCompressed: true })),
    ...(dice.oneIn(10) && odd),
  };
}

function queueOf({ dice, side }: Table, ...topics: TopicRole[]): Queue {
  const topic = dice.oneIn(25) ? oddTopic(dice) : dice.of("main", "main", ...topics);
  const queues = side.queuesOf(topic);
  return { topic, queueId: dice.oneIn(25) ? queues : dice.below(queues) };
}

function sendingOf(table: Table): Sending {
  const { dice, side } = table;
  // With several queues, both brokers would choose one at random.
  const anyQueue = side.plan.queues === 1 && dice.oneIn(10) ? { queueId: -1 } : {};
  // RocketMQ would count them as attempts of its gRPC groups: see the row `deadLetters`.
  const retries = side.plan.protocols === "remoting" && dice.oneIn(15) ? { reconsumeTimes: 2 } : {};
  return { ...queueOf(table), ...anyQueue, ...retries, hasLongNames: dice.oneIn(3) };
}

function offsetIn({ dice, side }: Table, { topic, queueId }: Queue): number {
  const end = side.stored(topic).filter((message) => message.queueId === queueId).length;
  return dice.oneIn(20) ? dice.of(-1, end + 1, end + 100) : dice.of(0, end, dice.below(end + 1));
}

const endingOf = (dice: Dice): Ending => ({
  awaitsCheck: dice.oneIn(4),
  outcome: dice.of("commit", "commit", "commit", "rollback", "unknown"),
});
const handleOf = (dice: Dice) => dice.of("own", "own", "late", "garbage", "otherTopic");
const retriesMaxOf = (dice: Dice): number => dice.of(0, 1, 2, 16, 16);

const REMOTING: Draws<RemotingSteps> = {
  route: [
    3,
    ({ dice }) => ({ topic: dice.of("main", "main", "TBW102", oddTopic(dice)), isStandardOnly: dice.oneIn(3) }),
  ],
  send: [
    24,
    (table) => {
      const { dice } = table;
      const delay = sometimes(dice, 6, () => ({
        property: dice.of("DELAY", "TIMER_DELAY_SEC", "TIMER_DELAY_MS", "TIMER_DELIVER_MS"),
        when: dice.of("soon", "soon", "past", "never", "beyond", "garbage"),
      }));
      const message = remotingMessage(table);
      const compresses = message.bytes <= 4_096 && dice.oneIn(8);
      return {
        ...sendingOf(table),
        message,
        ...(delay && { delay }),
        ...(compresses && { compression: dice.of(1, 0x301) }),
      };
    },
  ],
  batch: [
    5,
    (table) => {
      const length = table.dice.of(1, 2, 3, 5, 40);
      const messages = Array.from({ length }, (_, at) => remotingMessage({ ...table, n: table.n + at }, true));
      return { ...sendingOf(table), messages };
    },
  ],
  transaction: [
    3,
    (table) => {
      // No producer counts retries in a half message. RocketMQ forgets that count when it checks the message.
      const { reconsumeTimes: _, ...sending } = sendingOf(table);
      return { ...sending, ...endingOf(table.dice), message: remotingMessage(table, true) };
    },
  ],
  recall: [1, (table) => ({ message: remotingMessage(table, true), handle: handleOf(table.dice) })],
  request: [
    2,
    (table) => ({
      ...sendingOf(table),
      message: remotingMessage(table, true),
      replier: table.dice.below(3),
      isAwaited: !table.dice.oneIn(4),
    }),
  ],
  join: [4, () => ({})],
  leave: [2, ({ dice }) => ({ closes: dice.oneIn(2) })],
  pull: [
    20,
    (table) => {
      const { dice, side } = table;
      const queue = queueOf(table, ...(side.members.size > 0 ? (["retry"] as const) : []));
      const offset = offsetIn(table, queue);
      const isBad = dice.oneIn(25);
      const filter = queue.topic === "retry" || dice.oneIn(2) ? EVERYTHING : dice.pick(isBad ? BAD_FILTERS : FILTERS);
      const filterIn = isBad ? "pull" : dice.oneIn(20) ? "nowhere" : dice.of("pull", "heartbeat");
      const commits = filterIn !== "nowhere" && offset >= 0 && dice.oneIn(8);
      return {
        ...queue,
        offset,
        count: dice.of(1, 2, 32, 32, 64),
        filter: filter as Filter,
        filterIn,
        isLite: dice.oneIn(5),
        ...(dice.oneIn(25) && { waitMs: 100 }),
        ...(commits && { commitOffset: offset }),
      };
    },
  ],
  wake: [2, (table) => ({ sender: table.dice.below(3), message: remotingMessage(table, true) })],
  checkFilter: [2, ({ dice }) => ({ filter: dice.pick([...FILTERS, ...BAD_FILTERS]) as Filter })],
  queryOffset: [
    5,
    (table) => ({ ...queueOf(table), ...(table.dice.oneIn(3) && { setZeroIfNotFound: table.dice.oneIn(2) }) }),
  ],
  updateOffset: [
    5,
    (table) => {
      const queue = queueOf(table);
      return { ...queue, offset: offsetIn(table, queue) };
    },
  ],
  lookUp: [4, (table) => ({ ...queueOf(table, "retry"), what: table.dice.of("min", "max", "earliestTime") })],
  search: [
    4,
    (table) => ({
      ...queueOf(table),
      time: table.dice.of<"before" | "after" | number>("before", "after", table.dice.below(50), table.dice.below(50)),
      ...(table.dice.oneIn(2) && { boundaryType: table.dice.of("LOWER", "UPPER") }),
    }),
  ],
  lock: [
    12,
    ({ dice, side }) => ({
      queueIds: [0, 1, 2, 3].filter((id) => (id < side.plan.queues ? !dice.oneIn(3) : dice.oneIn(30))),
      unlocks: dice.oneIn(3),
    }),
  ],
  sendBack: [
    5,
    ({ dice, side }) => ({
      topic: side.stored("retry").length > 0 && dice.oneIn(2) ? "retry" : "main",
      which: dice.below(50),
      level: dice.of(0, 0, 0, 1, -1, LONG_LEVEL),
      retriesMax: retriesMaxOf(dice),
    }),
  ],
  sendToRetry: [
    1,
    (table) => ({
      message: remotingMessage(table, true),
      reconsumeTimes: table.dice.of(1, 2, 3),
      retriesMax: retriesMaxOf(table.dice),
    }),
  ],
  // A failed send-back of a Go client gets no answer, because that client takes every answer for a success.
  bare: [1, ({ dice }) => ({ code: dice.of(10, 11, 14, 15, 29, 30, 35, 37, 38, 310, 370, 9_999) })],
};

function heldOf({ dice, side }: Table) {
  const holders = (["plain", "brief"] as const).filter((role) => (side.held.get(role)?.size ?? 0) > 0);
  return { consumer: dice.pick(holders) ?? "brief", which: dice.below(50) };
}

const GRPC: Draws<GrpcSteps> = {
  grpcRoute: [4, ({ dice }) => ({ topic: dice.of("main", "spread", oddTopic(dice)), isAssignment: dice.oneIn(2) })],
  grpcSettings: [2, ({ dice }) => (dice.oneIn(3) ? {} : { consumer: dice.of("plain", "brief", "ordered") })],
  grpcPresence: [1, ({ dice }) => ({ ...(dice.oneIn(2) && { consumer: "plain" }), terminates: dice.oneIn(3) })],
  grpcSend: [
    30,
    (table) => {
      const { dice, n } = table;
      const topic = dice.oneIn(25) ? oddTopic(dice) : dice.of("main", "main", "spread");
      if (dice.oneIn(8)) {
        const length = dice.of(0, 2, 3, 3, 40);
        return { topic, messages: Array.from({ length }, (_, at) => grpcMessage({ ...table, n: n + at }, true)) };
      }
      // A delayed message takes its offset at once in Quire, so only an awaited one goes where offsets are compared.
      const when = topic === "main" ? dice.of("past", "soon") : dice.of("never", "beyond");
      return { topic, messages: [dice.oneIn(10) ? { ...grpcMessage(table, true), when } : grpcMessage(table)] };
    },
  ],
  grpcTransaction: [
    4,
    (table) => {
      const ending = endingOf(table.dice);
      // After that time, RocketMQ accepts only the answer to a check.
      const checkTime = ending.awaitsCheck && table.dice.oneIn(2) ? { checkAfterMs: 2_000 } : {};
      return { ...ending, message: { ...grpcMessage(table, true), ...checkTime }, isIdKnown: !table.dice.oneIn(10) };
    },
  ],
  grpcRecall: [2, (table) => ({ message: grpcMessage(table, true), handle: handleOf(table.dice) })],
  receive: [
    20,
    ({ dice, side }) => ({
      consumer: side.stored("briefDead").length > 0 && dice.oneIn(2) ? "undertaker" : dice.of("plain", "brief"),
      batchSize: dice.of(1, 3, 32),
    }),
  ],
  probe: [
    3,
    ({ dice }) => ({
      topic: dice.oneIn(5) ? oddTopic(dice) : "main",
      batchSize: dice.of(1, 1, 1, 0, 32, 33),
      invisibleMs: dice.of(LONG_INVISIBLE_MS, dice.around(INVISIBLE_MS_MIN), dice.around(12 * HOUR_MS)),
      waitMs: dice.of(0, 0, 100),
    }),
  ],
  receiveInOrder: [3, () => ({})],
  ack: [
    8,
    (table) => ({
      ...heldOf(table),
      handles: table.dice.oneIn(4) ? table.dice.of([], ["garbage"], ["own", "garbage"]) : ["own"],
      repeats: table.dice.oneIn(5),
    }),
  ],
  changeInvisible: [
    4,
    (table) => ({
      ...heldOf(table),
      invisibleMs: table.dice.of(0, SHORT_DELAY_MS, LONG_INVISIBLE_MS, 12 * HOUR_MS + 1),
    }),
  ],
  forward: [3, ({ dice }) => ({ consumer: "brief", which: dice.below(50) })],
  expire: [1, (table) => ({ message: { ...grpcMessage(table, true), tag: EXPIRING_TAG } })],
  unserved: [1, ({ dice }) => ({ method: dice.of("GetOffset", "QueryOffset", "UpdateOffset") })],
};

export function drawStep(table: Table): Step {
  const { dice, side } = table;
  const { protocols } = side.plan;
  const draws = { ...(protocols !== "grpc" && REMOTING), ...(protocols !== "remoting" && GRPC) };
  const kinds = Object.entries(draws).filter(([name]) => name !== "lock" || side.plan.isOrderly);
  const { kind, draw } = dice.weighted(
    kinds.map(([name, [weight, each]]) => [weight, { kind: name, draw: each }] as const),
  );
  return { kind, client: dice.below(3), ...draw(table) } as Step;
}
