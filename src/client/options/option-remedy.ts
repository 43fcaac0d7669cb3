/**
 * Remedies for options that belong to another method, or to BullMQ. Spelling does not lead from these names to the
 * right ones.
 */
import { TOPIC_SETTING_NAMES } from "../../base/topics/topic-settings.ts";

const SCHEMA = "it is an option of the topic: pass it to quire.topic(name, { schema, onInvalid })";
const KEEPING = "a queue group keeps finished jobs only with keepFinished: { ms }, and dead letters until discardDead";

/** Each row has a method or an object of options, the wrong names, and their remedy. */
const REMEDIES: readonly (readonly [what: string, names: readonly string[], remedy: string])[] = [
  ["send", ["attempts", "backoff"], "use retries: { attempts, delayMsMin }"],
  ["send", ["repeat"], "use the method schedule for repeating jobs"],
  ["send", ["removeOnComplete", "removeOnFail"], KEEPING],
  ["send", ["parent", "children"], "use the method sendFlow for jobs that wait for others"],
  ["send", ["id", "deduplication"], "use jobId, alone or with unique, replace or debounceMs"],
  [
    "sendAll",
    [
      "priority",
      "delayMs",
      "deliverAt",
      "expiresAt",
      "jobId",
      "deduplicateMs",
      "tenant",
      "unique",
      "replace",
      "debounceMs",
      "retries",
    ],
    "return it from the option job: (value) => ({ … })",
  ],
  [
    "sendFlow",
    ["name", "queueName", "data", "opts"],
    "write each job as { topic, group, value, children }, with the options of send beside them",
  ],
  [
    "sendFlow",
    ["failParentOnFailure", "ignoreDependencyOnFailure", "removeDependencyOnFailure"],
    'use onFailure: "fail" or "ignore"',
  ],
  ["sendFlow", ["0"], "it takes one flow, not a list: call tx.sendFlow for each in a transaction"],
  ["work", ["removeOnComplete", "removeOnFail"], KEEPING],
  ["work", ["batch", "batchSize", "batchWaitMs"], "use the method workBatches"],
  ["work", ["attempts", "backoff"], "use retries: { attempts, delayMsMin }"],
  ["work", ["limiter"], "use limits: { rate, ratePeriodMs }"],
  ["work", ["lockDuration"], "use leaseMs"],
  ["work", ["maxStalledCount"], "use retries: { lostLeases }"],
  ["work", ["schema", "onInvalid"], SCHEMA],
  ["consume", ["schema", "onInvalid"], SCHEMA],
  ["topic", ["def", "_def", "kind", "~standard"], "pass a schema as an option: quire.topic(name, { schema })"],
  ["create", TOPIC_SETTING_NAMES, "it is a setting of a topic: pass it in settings: { … }"],
  ["schedule", ["pattern"], "use cron"],
  ["schedule", ["tz"], "use timeZone"],
];

/** @internal */
export const optionRemedy = (what: string, name: string): string | undefined =>
  REMEDIES.find((row) => row[0] === what && row[1].includes(name))?.[2];
