/** The tables of docs/operate/performance.md. */
import { tmpdir } from "node:os";
import { conditions } from "../../src/tools/bench/conditions.ts";
import { median } from "../../src/tools/bench/statistics.ts";
import { git } from "./builds.ts";
import { cpuLabel } from "./costs.ts";
import { type Comparison, formatNumber } from "./rounds.ts";
import type { Figures } from "./scenario.ts";
import { SCENARIOS } from "./scenarios.ts";

interface ManualRow {
  /** Replaces the title of the scenario. */
  readonly title?: string;
  /** Braces enclose the label of a figure. The ratio is that of the first one. */
  readonly result: string;
  /** The other side, in the words of the manual. */
  readonly other?: string;
  /** A peer or another scenario. */
  readonly against?: string;
  /** For a scenario that measures both sides itself: the endings of their labels. */
  readonly cases?: readonly [own: string, other: string];
  readonly flags?: string;
}

const RECORDS = "{records/s} records/s";
const MESSAGES = "{messages/s} messages/s";
const JOBS = "{jobs/s} jobs/s";
const NATS = { result: MESSAGES, other: "NATS", against: "nats" };
const RABBITMQ = { other: "RabbitMQ", against: "rabbitmq" };
const ROCKETMQ = { result: "{delivered messages/s} messages/s", other: "RocketMQ", against: "rocketmq" };
const PLAIN_JOBS = { result: JOBS, other: "plain jobs", against: "jobs" };
const day = (title: string, other: string, against: string): ManualRow => ({
  title: `An ordinary day, ${title}`,
  result:
    "p50 {delivery, p50, ms} ms, p99 {delivery, p99, ms} ms, {memory of all brokers, MB} MB, " +
    "{CPU of all brokers at rest, % of a core} % at rest",
  other,
  against,
});
const LOCAL = { other: "a local topic", cases: ["tiered", "local"] } as const;

/** By scenario. A scenario with parts has a row for each. */
export const MANUAL_ROWS: ReadonlyMap<string, ManualRow> = new Map(
  Object.entries<ManualRow>({
    "end-to-end-100": { result: `${RECORDS}, with {peak memory of a broker, MB} MB of memory in a broker` },
    "end-to-end-1k": { result: "{MB/s} MB/s" },
    latency: { result: "p50 {to the consumer, p50, ms} ms, p99 {to the consumer, p99, ms} ms to the consumer" },
    "one-at-a-time": {
      result: "p50 {acknowledgement, p50, ms} ms, p99 {acknowledgement, p99, ms} ms to the acknowledgement",
    },
    "many-senders": { result: RECORDS },
    "many-clients": { result: RECORDS, other: "the baseline", against: "baseline" },
    failover: { result: "acknowledgements pause for {pause, median of the kills, ms} ms" },
    transactions: { result: "{transactions/s} transactions/s" },
    "jobs-results": { title: "One sender and one worker, 100 B jobs whose results are kept", ...PLAIN_JOBS },
    "jobs-tenants": { title: "One sender and one worker, 100 B jobs of 10,000 tenants with limits", ...PLAIN_JOBS },
    "like-for-like": { title: "Kafka", result: RECORDS, other: "Kafka", against: "kafka" },
    "amqp-one-at-a-time": {
      title: "AMQP, one 1 KiB message at a time",
      result: "p50 {confirm, p50, ms} ms, p99 {confirm, p99, ms} ms to the confirm",
      ...RABBITMQ,
    },
    "amqp-queues": { title: "AMQP, 6 queues with 500 unconfirmed messages each", result: MESSAGES, ...RABBITMQ },
    "mqtt-publish-1": { title: "MQTT: 100 publishers that await each 100 B message with QoS 1", ...NATS },
    "mqtt-publish-20": { title: "MQTT: the same with 20 messages in flight each", ...NATS },
    "mqtt-qos-2": {
      title: "MQTT: the same with QoS 2, and a persistent subscriber for each publisher",
      result: MESSAGES,
      other: "QoS 1",
      against: "mqtt-qos-1",
    },
    rocketmq: { title: "RocketMQ over gRPC: 64 senders that await each 1 KiB message, and a consumer", ...ROCKETMQ },
    "rocketmq-remoting": { title: "RocketMQ over Remoting: the same load", ...ROCKETMQ },
    "day-grpc": day("Quire's client", "Kafka", "kafka"),
    "day-kafka": day("Kafka", "Kafka", "kafka"),
    "day-amqp": day("AMQP", "RabbitMQ", "rabbitmq"),
    "day-mqtt": day("MQTT with QoS 1", "NATS", "nats"),
    "day-rocketmq": day("RocketMQ over gRPC", "RocketMQ", "rocketmq"),
    "day-remoting": day("RocketMQ over Remoting", "RocketMQ", "rocketmq"),
    "tiered-produce": {
      title: "Tiered topic: producing 1 KiB records",
      result: RECORDS,
      flags: "--warm-up 10 --seconds 16",
      ...LOCAL,
    },
    "tiered-read": {
      title: "Tiered topic: reading history through 50 ms of latency",
      result: "{read, MB/s} MB/s",
      flags: "--megabytes 600",
      ...LOCAL,
    },
  }),
);

/**
 * The rows that open the guide: throughput, latency, Kafka with its default durability, and one load on which Quire
 * beats RabbitMQ and one on which it loses. The README repeats the figure of the first.
 */
const OPENING_ROWS: readonly Omit<Comparison, "sides">[] = [
  { scenario: "end-to-end-100" },
  { scenario: "latency" },
  { scenario: "like-for-like", part: "bulk, 1 KiB, without fsync" },
  { scenario: "amqp-queues", part: "clients at any broker" },
  { scenario: "day-amqp" },
];

/** The arguments of `npm run bench` that measure a row. A smoke test keeps its own tiny sizes. */
export function manualArguments(scenario: string, isSmoke = false): string[] {
  const { against, flags } = MANUAL_ROWS.get(scenario) ?? {};
  return [scenario, ...(against ? ["--against", against] : []), ...(flags && !isSmoke ? flags.split(" ") : [])];
}

export const titleOf = (
  { scenario, part }: Omit<Comparison, "sides">,
  title = SCENARIOS.get(scenario)?.title,
): string => [title, part].filter(Boolean).join(": ");

/** Equal runs differ by a tenth or more, so further digits would mean nothing. */
const DIGITS = 2;
const LABEL = /\{(.+?)\}/g;

type Rounds = readonly Figures[];

function roundsOfSides({ cases }: ManualRow, { sides }: Comparison): Rounds[] {
  const figuresOfCase = (figures: Figures, ending: string): Figures =>
    Object.fromEntries(Object.entries(figures).map(([label, value]) => [label.replace(`: ${ending}`, ""), value]));
  return (
    cases?.map((ending) => sides[0].rounds.map((figures) => figuresOfCase(figures, ending))) ??
    sides.map(({ rounds }) => rounds)
  );
}

/** The ratio within each round. Empty if a side lacks the figure. */
const ratiosOf = (own: Rounds, other: Rounds, label = ""): number[] =>
  own.map((figures, at) => Number(figures[label]) / Number(other[at]?.[label])).filter(Number.isFinite);

function resultCells(row: ManualRow, result: Comparison): string[] {
  const textOf = (rounds: Rounds): string =>
    row.result.replace(LABEL, (_, label: string) => {
      const value = median(rounds.map((figures) => figures[label] ?? Number.NaN));
      if (!Number.isFinite(value)) throw new Error(`${result.scenario} has not measured "${label}"`);
      return formatNumber(value, DIGITS);
    });
  const [own = [], other] = roundsOfSides(row, result);
  if (other === undefined) return [textOf(own), "", "", ""];
  const ratios = ratiosOf(own, other, [...row.result.matchAll(LABEL)][0]?.[1]);
  const range = [Math.min(...ratios), Math.max(...ratios)].map((each) => formatNumber(each, DIGITS)).join(" to ");
  const cpu = Object.keys(own[0] ?? {}).find((label) => label.startsWith(cpuLabel("")));
  return [
    textOf(own),
    `${row.other}: ${textOf(other)}`,
    `**${formatNumber(median(ratios), DIGITS)}** (${range})`,
    formatNumber(median(ratiosOf(own, other, cpu)), DIGITS),
  ];
}

function formatTable(results: readonly Comparison[]): string {
  const rows = results.map((result) => {
    const { scenario } = result;
    const row = MANUAL_ROWS.get(scenario);
    if (row === undefined) throw new Error(`the manual has no row for ${scenario}`);
    const command = SCENARIOS.get(scenario)?.command ?? `npm run bench -- ${manualArguments(scenario).join(" ")}`;
    return [titleOf(result, row.title), ...resultCells(row, result), `\`${command}\``];
  });
  const header = ["Load", "Quire", "Compared with", "Ratio", "CPU ratio", "Command"];
  return [header, header.map(() => "---"), ...rows].map((cells) => `| ${cells.join(" | ")} |`).join("\n");
}

const isOpening = ({ scenario, part }: Comparison): boolean =>
  OPENING_ROWS.some((row) => row.scenario === scenario && row.part === part);

/** Returns the table of the opening rows, and then that of all others. A table without rows is left out. */
export function formatManualTable(results: readonly Comparison[]): string {
  const opening = results.filter(isOpening);
  const others = results.filter((result) => !isOpening(result));
  return [opening, others]
    .filter((rows) => rows.length > 0)
    .map(formatTable)
    .join("\n\n### All other results\n\n");
}

export function describeMachine(): string {
  const { cores, processor, memoryBytes, fileSystem, node } = conditions(tmpdir());
  const commit = git("describe", "--always", "--abbrev=8", "--exclude=*", "--dirty= with changes") ?? "unknown";
  return (
    `Commit ${commit}, on ${cores} cores (${processor}) with ${Math.round(memoryBytes / 2 ** 30)} GiB, ` +
    `${fileSystem} and Node ${node.slice(1)}.`
  );
}
