/** Job options and MQTT. Subscribers get the messages of a partition in its order, as the standard demands, so they can obey an expiry but no delay or priority. */
import { QuireError } from "../../../base/errors.js";
import { queueLimits } from "../../../base/limits.js";
import { type JobOptions, NO_JOB_OPTIONS } from "../../../base/queues/job-options.js";
import { DEFAULT_MQTT_TOPIC, type Mapping, mappingLimits } from "./mapping.js";
import { nameOfKey } from "./message-record.js";
import { covers } from "./names.js";

interface Mapped {
  readonly mappings: readonly Mapping[];
  readonly former: readonly { readonly mappings: readonly Mapping[]; readonly replacedMs: number }[];
  readonly topics: readonly { readonly topic: string }[];
}

interface NewRecord {
  readonly topic: string;
  readonly key: Buffer | undefined;
  readonly nowMs: number;
}

export const isSourceTopic = ({ topics }: Mapped, topic: string): boolean => topics.some((source) => source.topic === topic);

function reachesSubscribers(mapped: Mapped, { topic, key, nowMs }: NewRecord): boolean {
  const name = isSourceTopic(mapped, topic) ? nameOfKey(key) : undefined;
  if (name === undefined) return false;
  const tables = [mapped, ...mapped.former.filter(({ replacedMs }) => nowMs < replacedMs + mappingLimits.overlapMs)];
  return tables.some(({ mappings }) => (mappings.find(({ filter }) => covers(filter, name))?.topic ?? DEFAULT_MQTT_TOPIC) === topic);
}

export const changesOrder = ({ priority, delayMs, deliverAtMs }: JobOptions, nowMs: number): boolean => priority > 0 || delayMs > 0 || deliverAtMs > nowMs;

/** Returns the refusal of a record whose delay or priority subscribers would ignore. */
export function orderRefusal(mapped: Mapped, record: NewRecord, options: JobOptions): QuireError | undefined {
  if (!changesOrder(options, record.nowMs) || !reachesSubscribers(mapped, record)) return undefined;
  const option = options.priority > 0 ? `priority ${options.priority}` : "delay";
  return optionsRefusal(record.topic, `the ${option}`, "leave it out, or let a worker of another topic forward the message");
}

export function optionsRefusal(topic: string, ignored: string, remedy: string): QuireError {
  const description = `the MQTT subscribers of topic ${topic} would ignore ${ignored} (mqtt.strictMessages); ${remedy}`;
  return new QuireError("INVALID_FIELD", description, { details: { topic }, fields: [{ field: "job", description }] });
}

/** Returns the options with which a message expires in queue groups too. An interval of 0 lasts a second, and one beyond the longest TTL is no limit. */
export const jobOfExpiry = (seconds: number | undefined): JobOptions | null =>
  seconds === undefined || seconds * 1_000 > queueLimits.ttlMs ? null : { ...NO_JOB_OPTIONS, ttlMs: Math.max(1, seconds) * 1_000 };
