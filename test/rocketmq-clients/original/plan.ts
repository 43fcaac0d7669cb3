/** What a seed fixes for a whole sequence: its names, its clients and its groups. */
import type { RemotingOptions } from "../../protocols/rocketmq/support/remoting-client.ts";
import { Dice } from "../../support/finder/dice.ts";

export interface Filter {
  readonly type: "TAG" | "SQL92";
  readonly expression: string;
}

export const EVERYTHING: Filter = { type: "TAG", expression: "*" };
export const EXPIRING_TAG = "Expires";
const BRIEF_ATTEMPTS = 2;
/** A value of the property `amount` that RocketMQ cannot compare with a whole number. */
export const NO_INTEGER = "7.5";

export const FILTERS: readonly Filter[] = [
  ...["*", "", "Paid", "Paid || Shipped", " Shipped||Ünï ", "paid", "Paid ||"].map(
    (expression) => ({ type: "TAG", expression }) as const,
  ),
  ...[
    "n > 900",
    "n BETWEEN 200 AND 1500 AND TAGS IS NOT NULL",
    "NOT (amount >= 10)",
    "amount NOT BETWEEN 1 AND 5 OR city = 'Oslo'",
    "city IN ('Oslo', 'Köln') or city is null",
    "city NOT IN ('Oslo')",
    "city <> 'Oslo'",
    "city STARTSWITH 'O' OR city CONTAINS 'öl'",
    "city NOT ENDSWITH 'lo'",
    "TAGS = 'Paid' AND urgent = TRUE",
    "KEYS = 'k1'",
    "TRUE",
  ].map((expression) => ({ type: "SQL92", expression }) as const),
];

/** `spread` is only for gRPC, whose brokers choose among its queues. The last three belong to groups. */
export type TopicRole = "main" | "spread" | "missing" | "invalid" | "overlong" | "retry" | "dead" | "briefDead";

/** The groups of gRPC consumers. `brief` has few attempts, and `undertaker` reads its dead letters. */
export type ConsumerRole = "plain" | "brief" | "ordered" | "expiring" | "undertaker";

export interface ConsumerPlan {
  readonly group: string;
  readonly topic: TopicRole;
  readonly filter: Filter;
  readonly isPush?: boolean;
  readonly isOrdered?: boolean;
  readonly attempts?: number;
}

export interface Plan {
  readonly name: string;
  readonly protocols: "remoting" | "grpc" | "both";
  readonly topics: Readonly<Record<TopicRole, string>>;
  readonly queues: number;
  /** That of the Remoting consumers. */
  readonly group: string;
  /** Only such consumers lock queues. */
  readonly isOrderly: boolean;
  readonly consumeType: string;
  readonly consumeFromWhere: string;
  /** Each connects to another of Quire's brokers. */
  readonly clients: readonly RemotingOptions[];
  readonly consumers: Readonly<Record<ConsumerRole, ConsumerPlan>>;
  readonly bornMs: number;
}

export const SPREAD_QUEUES = 3;

/** The numbers of releases 4.3.0, 4.9.3, 4.9.4, 4.9.8 and 5.3.2, and the one that the Go client sends. */
const VERSIONS = [273, 399, 401, 409, 477, 317] as const;

export function planOf(seed: number, name: string): Plan {
  const dice = new Dice(seed ^ 0x5eed);
  const protocols = dice.of("remoting", "remoting", "grpc", "both");
  const prefix = dice.oneIn(4) ? "shop%" : "";
  const named = (start: string, lengthMax: number): string =>
    `${prefix}${start}${dice.of("_", "-", "|")}${name}`.padEnd(dice.oneIn(6) ? lengthMax : 0, "x");
  const group = named("Billing", 120);
  const consumer = (role: string, topic: TopicRole, more: Partial<ConsumerPlan> = {}): ConsumerPlan => ({
    group: `${role}_${name}`,
    topic,
    filter: EVERYTHING,
    ...more,
  });
  const brief = consumer("brief", "main", { attempts: BRIEF_ATTEMPTS });
  return {
    name,
    protocols,
    topics: {
      main: named("Orders", 127),
      spread: `Spread_${name}`,
      missing: `Missing_${name}`,
      invalid: `Not valid ${name}`,
      overlong: name.padEnd(256, "x"),
      retry: `%RETRY%${group}`,
      dead: `%DLQ%${group}`,
      briefDead: `%DLQ%${brief.group}`,
    },
    queues: protocols === "remoting" ? dice.of(1, 1, 2, 3) : 1,
    group,
    isOrderly: dice.oneIn(3),
    consumeType: dice.of("CONSUME_PASSIVELY", "CONSUME_PASSIVELY", "CONSUME_ACTIVELY"),
    consumeFromWhere: `CONSUME_FROM_${dice.of("LAST_OFFSET", "LAST_OFFSET", "FIRST_OFFSET", "TIMESTAMP")}`,
    clients: [0, 1, 2].map(() => ({
      isBinary: dice.oneIn(2),
      language: dice.of("JAVA", "JAVA", "GO", "CPP"),
      version: dice.of(...VERSIONS),
    })),
    consumers: {
      plain: consumer("plain", dice.of("main", "spread"), {
        filter: dice.oneIn(2) ? EVERYTHING : (dice.pick(FILTERS) as Filter),
        isPush: dice.oneIn(3),
      }),
      brief,
      ordered: consumer("ordered", dice.of("main", "spread"), { isOrdered: true }),
      expiring: consumer("expiring", "main", { filter: { type: "TAG", expression: EXPIRING_TAG } }),
      undertaker: consumer("undertaker", "briefDead"),
    },
    bornMs: Date.now() - 5_000,
  };
}
