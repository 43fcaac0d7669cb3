import { QuireError } from "../../base/errors.ts";
import type { Filter } from "../../base/filters/filter.ts";
import { KIB, limits, MIB } from "../../base/limits.ts";
import { checkGroupName, checkTopicName } from "../../base/names.ts";
import { checkNotCompanion } from "../../base/topics/companion-topic.ts";
import { AssignmentStrategyCode } from "../../wire/messages/group-messages.ts";
import { checkFilter } from "../options/filter-option.ts";
import { checkNames, checkNumber, type NumberOption, refuse } from "../options/option-checks.ts";
import { type Isolation, isUncommitted } from "../read/read-options.ts";
import type { Serializer } from "../shared/serializers.ts";

/**
 * The strategy by which a consumer group assigns partitions to its members.
 * - `uniform`: distributes the partitions evenly, and moves few of them when members join or leave.
 * - `range`: gives each member consecutive partitions of every topic. Topics with the same subscribers and equally many
 *   partitions are divided alike, so partitions with the same number have the same owner.
 * - `sticky`: takes partitions only from members that have more than one and a half times their fair share.
 */
export type Strategy = "range" | "uniform" | "sticky";

/**
 * The topics of a consumer: a list of names, or a pattern in which `*` matches any characters. A pattern includes
 * topics that are created later.
 */
export type ConsumeSubscription = { readonly topics: readonly string[] } | { readonly pattern: string };

/** The retries for a record whose handler has thrown. */
export interface RetryOptions {
  /** The maximum number of handler calls for one record, including the first. 1 to 1,000,000; default 3. */
  readonly attempts?: number;
  /**
   * The pause in milliseconds before the second handler call. It doubles with each further call, and half of it is
   * random. 1 to 3,600,000; default 100.
   */
  readonly delayMsMin?: number;
  /** The longest pause in milliseconds between two handler calls for a record. 1 to 3,600,000; default 10,000. */
  readonly delayMsMax?: number;
}

/**
 * Determines what happens to a record after the handler has thrown in every attempt.
 * - `stop`: the consumer ends, and `Consumer.done` rejects with a `HandlerFailure`. The record does not count as
 *   processed.
 * - `skip`: the record counts as processed. A warning is logged. Batches that cannot be read are skipped, too.
 * - `deadLetter`: the record is sent to this topic, with headers that describe its origin and the error. It counts as
 *   processed when the copy is acknowledged.
 */
export type OnFailure = "stop" | "skip" | { readonly deadLetter: string };

export interface ConsumeOptions {
  /**
   * Brokers send only the records that match, for example `{ key: "orders.*.eu", where: "amount > 100" }`. The others
   * count as processed. All members of a group must have the same filter; the first member of an empty group sets it.
   * Default: all records.
   */
  readonly filter?: Filter;
  /**
   * Determines when the offset of a record is committed.
   * - `after` (default): after the record is processed. Each record is processed at least once. After a crash, some
   *   records may be processed again.
   * - `before`: before the handler is called, for up to 100 records at a time. Each record is processed at most once.
   *   Some may be lost after a crash, at the end of the session, or when `drainTimeoutMs` passes.
   * - `manual`: when the program calls `HandlerContext.commit`, which also commits all earlier records of the
   *   partition.
   */
  readonly commit?: "after" | "before" | "manual";
  /**
   * Whether the records that the handler sends through `tx` are committed together with the group's progress. Each
   * record then has its effect in Quire exactly once, although the handler may be called for it again after a failure.
   * One transaction covers the handler calls of `commitIntervalMs`. Default: false.
   */
  readonly transactional?: boolean;
  /**
   * Whether the consumer gets the records of open and aborted transactions too (`uncommitted`). Default: `committed`.
   */
  readonly isolation?: Isolation;
  /**
   * The position at which a group begins in a topic that it has not consumed before. `earliest` (default) is the first
   * record that is kept. `latest` is the end of the topic at the time when the first consumer joins. With both
   * settings, partitions and topics that are created later are read from their first record. A reset of some partitions
   * counts for the whole topic: its other partitions without a committed offset are also read from their first record.
   *
   * If the next records were deleted before the group processed them, the consumer continues at the first record that
   * is kept (`earliest`) or at the current end of the partition (`latest`).
   */
  readonly from?: "earliest" | "latest";
  /**
   * A name that identifies this consumer after a restart: 1 to 64 characters of `a-z 0-9 . _ -`. A new consumer with
   * the same name immediately takes over all partitions of the previous one, and fences it. After a crash, the
   * partitions stay with this name if the consumer restarts within the session timeout. After `Consumer.close`, they
   * move to other members immediately. Default: none.
   */
  readonly instance?: string;
  /**
   * A description by which operators find this consumer and its log, at most 249 characters. The console, `quire top`
   * and `Groups.describe` show it. Default: the host name and the process id, for example `worker-7 pid 4711`.
   */
  readonly clientId?: string;
  /**
   * The assignment strategy. All members of a group must use the same one. Default: the strategy of the group, which is
   * `uniform` for a new group.
   */
  readonly strategy?: Strategy;
  /**
   * The time in milliseconds without a heartbeat after which a member loses its partitions. 1,000 to 1,800,000; default
   * 10,000.
   */
  readonly sessionTimeoutMs?: number;
  /**
   * The maximum duration of one handler call in milliseconds. A handler that takes longer counts as hanging: the
   * consumer leaves the group, and `Consumer.done` rejects with DEADLINE. Another thread measures the time, so the
   * consumer also leaves if the handler blocks the event loop. 100 to 86,400,000; default 300,000.
   */
  readonly progressTimeoutMs?: number;
  /**
   * The time in milliseconds for a running handler call to finish after its partition was revoked or the consumer was
   * closed. After this time, `HandlerContext.signal` is aborted. The next owner of a revoked partition waits until the
   * handler call has ended or the consumer has left the group. 0 to 86,400,000; default 10,000.
   */
  readonly drainTimeoutMs?: number;
  /**
   * The maximum number of partitions that are processed concurrently. The records of one partition are processed in
   * order, one at a time. 1 to 100,000; default: all partitions.
   */
  readonly concurrency?: number;
  /**
   * The usual time in milliseconds between two automatic commits to the same broker. With 0, a commit is sent as soon
   * as the previous one is answered. 0 to 60,000; default 100.
   */
  readonly commitIntervalMs?: number;
  /** The retries of a handler that throws. Default: 3 attempts. */
  readonly retries?: RetryOptions;
  /** Determines what happens to a record that has failed in every attempt. Default: `stop`. */
  readonly onFailure?: OnFailure;
  /**
   * The approximate number of bytes that each broker sends in advance for each topic. If some handlers are slow, the
   * consumer buffers more, so that other partitions do not wait: up to four times `readAheadBytes` for each topic, in
   * addition to the normal amount. 65,536 to 1,073,741,824; default: `readAheadBytes` of `connect`.
   */
  readonly readAheadBytes?: number;
  /**
   * If this signal is aborted, the consumer closes. If the group has not accepted the consumer yet, `consume` rejects
   * with the signal's reason.
   */
  readonly signal?: AbortSignal;
}

export interface ConsumeEachOptions
  extends Omit<ConsumeOptions, "concurrency" | "retries" | "onFailure" | "commit" | "transactional"> {
  /**
   * Determines when the offset of a record is committed. `after` (default): after the loop has asked for the next
   * record. `before`: before the loop gets the record. One record of each partition is then committed ahead, and is
   * lost if the loop ends with `break` or an error.
   */
  readonly commit?: "after" | "before";
}

export interface ConsumeTopicsOptions<Value> extends ConsumeOptions {
  /** Converts bytes to values. Default: `json()`. */
  readonly serializer?: Serializer<Value>;
}

const NUMBERS = {
  progressTimeoutMs: { value: 300_000, min: 100, max: 86_400_000 },
  drainTimeoutMs: { value: 10_000, min: 0, max: 86_400_000 },
  concurrency: { value: limits.partitionsPerCluster, min: 1, max: limits.partitionsPerCluster },
  commitIntervalMs: { value: 100, min: 0, max: 60_000 },
} as const satisfies Record<string, NumberOption>;

const AHEAD_RECORDS = 100;
const SESSION_TIMEOUT: NumberOption = {
  value: limits.groupSessionTimeoutMs,
  min: limits.groupSessionTimeoutMsMin,
  max: limits.groupSessionTimeoutMsMax,
};
const READ_AHEAD: NumberOption = { value: 4 * MIB, min: 64 * KIB, max: 1024 * MIB };
const RETRIES = {
  attempts: { value: 3, min: 1, max: 1_000_000 },
  delayMsMin: { value: 100, min: 1, max: 3_600_000 },
  delayMsMax: { value: 10_000, min: 1, max: 3_600_000 },
} as const satisfies Record<string, NumberOption>;

/** The options of a consumer, including defaults. Missing strings are empty. */
export interface ResolvedConsumeOptions {
  readonly group: string;
  readonly topics: readonly string[];
  readonly pattern: string;
  readonly commit: "after" | "before" | "manual";
  readonly isTransactional: boolean;
  readonly isUncommitted: boolean;
  readonly filter?: Filter;
  readonly from: "earliest" | "latest";
  readonly instanceId: string;
  /** Undefined for the default, which is `ClientPorts.processName`. */
  readonly clientId: string | undefined;
  readonly strategy: number;
  readonly sessionTimeoutMs: number;
  readonly progressTimeoutMs: number;
  readonly drainTimeoutMs: number;
  readonly concurrency: number;
  readonly commitIntervalMs: number;
  readonly retries: Required<RetryOptions>;
  readonly onFailure: OnFailure;
  /** The maximum number of records per commit with `commit: "before"`. */
  readonly aheadRecords: number;
  /** Undefined if the client's `readAheadBytes` applies. */
  readonly readAheadBytes: number | undefined;
  readonly signal: AbortSignal | undefined;
}

const TEXT_NAMES = ["commit", "transactional", "isolation", "from", "instance", "clientId", "strategy", "onFailure"];
const CONSUME_NAMES = [
  ...TEXT_NAMES,
  ...Object.keys(NUMBERS),
  "sessionTimeoutMs",
  "readAheadBytes",
  "retries",
  "filter",
  "signal",
];
const CONSUME_EACH_NAMES = CONSUME_NAMES.filter(
  (name) => !["transactional", "concurrency", "retries", "onFailure"].includes(name),
);
const INSTANCE = /^[a-z0-9._-]{1,64}$/;
const CLIENT_ID_LENGTH_MAX = 249;

/** Checks the options of `Topic.consume` and adds the defaults. @throws QuireError INVALID_NAME, INVALID_SETTING */
export const resolveTopicOptions = (group: string, topic: string, options: ConsumeOptions): ResolvedConsumeOptions =>
  resolveConsumeOptions(group, { topics: [topic] }, options);

/**
 * Checks the options of `Topic.consumeEach` and adds the defaults. A loop takes one record at a time and cannot retry
 * it.
 *
 * @throws QuireError INVALID_NAME, INVALID_SETTING
 */
export function resolveConsumeEachOptions(
  group: string,
  topic: string,
  options: ConsumeEachOptions,
): ResolvedConsumeOptions {
  checkNames("consumeEach", options, CONSUME_EACH_NAMES);
  if ((options.commit as string) === "manual")
    refuse("commit", 'a loop commits by itself: use commit "after" or "before", or consume with a handler');
  const retries = { attempts: 1, delayMsMin: 1, delayMsMax: 1 };
  return { ...resolveTopicOptions(group, topic, options), concurrency: 1, retries, onFailure: "stop", aheadRecords: 1 };
}

/** Checks the options of `Quire.consume` and adds the defaults. @throws QuireError INVALID_NAME, INVALID_SETTING */
export function resolveTopicsOptions<Value>(
  group: string,
  subscription: ConsumeSubscription,
  options: ConsumeTopicsOptions<Value>,
): ResolvedConsumeOptions {
  const { serializer: _, ...others } = options;
  return resolveConsumeOptions(group, subscription, others);
}

function resolveConsumeOptions(
  group: string,
  subscription: ConsumeSubscription,
  given: ConsumeOptions,
): ResolvedConsumeOptions {
  if (typeof group !== "string")
    throw new QuireError("INVALID_NAME", `the name of a group must be a string, not ${typeof group}`);
  checkGroupName(group);
  checkNames("consume", given, CONSUME_NAMES);
  const { instance = "", clientId, strategy, signal, onFailure = "stop" } = given;
  if (instance !== "" && !INSTANCE.test(instance))
    refuse("instance", `instance is ${JSON.stringify(instance)}; use 1 to 64 characters from a-z 0-9 . _ -`);
  if (clientId !== undefined && (typeof clientId !== "string" || clientId.length > CLIENT_ID_LENGTH_MAX)) {
    refuse("clientId", `clientId must be a string of at most ${CLIENT_ID_LENGTH_MAX} characters`);
  }
  if (strategy !== undefined) choice("strategy", strategy, ["range", "uniform", "sticky"]);
  const filter = checkFilter(given.filter);
  const checkedSubscription = checkSubscription(subscription);
  if (typeof onFailure === "object" && onFailure !== null && checkedSubscription.topics.includes(onFailure.deadLetter))
    refuse("onFailure", `topic ${onFailure.deadLetter} cannot hold its own dead letters`);
  return {
    group,
    ...checkedSubscription,
    commit: choice("commit", given.commit ?? "after", ["after", "before", "manual"]),
    isTransactional: isTransactional(given),
    isUncommitted: isUncommitted(given.isolation),
    ...(filter !== undefined && { filter }),
    from: choice("from", given.from ?? "earliest", ["earliest", "latest"]),
    instanceId: instance,
    clientId,
    strategy: AssignmentStrategyCode[strategy ?? "unspecified"],
    sessionTimeoutMs: checkNumber("sessionTimeoutMs", given.sessionTimeoutMs ?? SESSION_TIMEOUT.value, SESSION_TIMEOUT),
    progressTimeoutMs: numberOf(given, "progressTimeoutMs"),
    drainTimeoutMs: numberOf(given, "drainTimeoutMs"),
    concurrency: numberOf(given, "concurrency"),
    commitIntervalMs: numberOf(given, "commitIntervalMs"),
    retries: checkRetries(given.retries ?? {}),
    onFailure: checkOnFailure(onFailure),
    aheadRecords: AHEAD_RECORDS,
    readAheadBytes:
      given.readAheadBytes === undefined ? undefined : checkNumber("readAheadBytes", given.readAheadBytes, READ_AHEAD),
    signal,
  };
}

function isTransactional({ transactional = false, commit = "after" }: ConsumeOptions): boolean {
  if (typeof transactional !== "boolean")
    refuse("transactional", `transactional is ${JSON.stringify(transactional)}; use true or false`);
  if (transactional && commit !== "after")
    refuse("commit", `a transactional consumer commits after its handler; remove commit: "${commit}"`);
  return transactional;
}

const numberOf = (given: ConsumeOptions, name: keyof typeof NUMBERS): number =>
  checkNumber(name, given[name] ?? NUMBERS[name].value, NUMBERS[name]);

function choice<const Choice extends string>(name: string, given: Choice, choices: readonly Choice[]): Choice {
  if (choices.includes(given)) return given;
  return refuse(name, `${name} is ${JSON.stringify(given)}; use one of ${choices.join(", ")}`);
}

function checkSubscription(subscription: ConsumeSubscription): {
  readonly topics: readonly string[];
  readonly pattern: string;
} {
  checkNames("subscription", subscription, ["topics", "pattern"]);
  const { topics, pattern } = subscription as { readonly topics?: readonly string[]; readonly pattern?: string };
  if ((topics === undefined) === (pattern === undefined))
    refuse("topics", "a subscription must have either topics or a pattern");
  if (topics === undefined) {
    if (typeof pattern !== "string" || pattern === "") refuse("pattern", "pattern must be a string, such as orders.*");
    return { topics: [], pattern };
  }
  if (!Array.isArray(topics) || topics.length === 0 || topics.length > limits.topicsPerSubscription)
    refuse("topics", `topics must be a list of 1 to ${limits.topicsPerSubscription} names`);
  for (const topic of topics) checkTopicName(String(topic));
  return { topics: [...new Set(topics)], pattern: "" };
}

function checkRetries(given: RetryOptions): Required<RetryOptions> {
  checkNames("retries", given, Object.keys(RETRIES));
  const numberFor = (name: keyof typeof RETRIES): number =>
    checkNumber(`retries.${name}`, given[name] ?? RETRIES[name].value, RETRIES[name]);
  const retries = {
    attempts: numberFor("attempts"),
    delayMsMin: numberFor("delayMsMin"),
    delayMsMax: numberFor("delayMsMax"),
  };
  if (retries.delayMsMin > retries.delayMsMax)
    refuse("retries", `retries.delayMsMin ${retries.delayMsMin} is above retries.delayMsMax ${retries.delayMsMax}`);
  return retries;
}

function checkOnFailure(given: OnFailure): OnFailure {
  if (given === "stop" || given === "skip") return given;
  if (typeof given !== "object" || given === null)
    refuse("onFailure", `onFailure is ${JSON.stringify(given)}; use "stop", "skip" or { deadLetter: "a-topic" }`);
  checkNames("onFailure", given, ["deadLetter"]);
  checkTopicName(String(given.deadLetter));
  checkNotCompanion(String(given.deadLetter));
  return given;
}
