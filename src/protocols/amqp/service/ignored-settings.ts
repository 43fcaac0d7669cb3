/** Warns of what RabbitMQ's clients can ask for, and Quire accepts without an effect because a release has. */
import type { Logger } from "../../../base/ports.ts";
import { shown } from "../../../base/shown.ts";
import { warnOnce } from "../../../base/warn-once.ts";
import { type FieldTable, fieldOf, stringOf } from "../model/field-table.ts";
import { POLICY_KEYS } from "../model/policy-definition.ts";
import type { AmqpName, PolicySpec } from "../model/topology.ts";
import type { AmqpQueue } from "./amqp-queue.ts";

interface IgnoredArgument {
  readonly remedy: string;
  /** The values that describe what Quire does anyway. */
  readonly served?: readonly string[];
}

const REPLICAS = { remedy: "set the replicas of the queue's topic with quire topic update" };
const FILTER = { remedy: "the consumer gets every message, so filter in the client" };
const LOCATOR = { remedy: "use client-local or balanced", served: ["client-local", "balanced"] };

/** Arguments that RabbitMQ 4 ignores too, such as `x-queue-mode`, need no warning. */
const ARGUMENTS: ReadonlyMap<string, IgnoredArgument> = new Map<string, IgnoredArgument>([
  ["x-quorum-initial-group-size", REPLICAS],
  ["x-quorum-target-group-size", REPLICAS],
  ["x-initial-cluster-size", REPLICAS],
  ["x-queue-leader-locator", LOCATOR],
  ["x-dead-letter-strategy", { remedy: "expect dead letters at least once", served: ["at-least-once"] }],
  ["x-message-deduplication", { remedy: "drop duplicates in the consumer" }],
  ["x-stream-filter", FILTER],
  ["x-stream-filter-size-bytes", FILTER],
]);

/** Logs one line for each name. */
export class IgnoredSettings {
  readonly #logger: Logger;

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  checkArguments({ vhost, name: queue }: AmqpName, table: FieldTable): void {
    for (const [name, field] of table) {
      const ignored = ARGUMENTS.get(name);
      if (ignored === undefined || ignored.served?.includes(stringOf(field) ?? "")) continue;
      this.warn(`the argument ${name}`, ignored.remedy, { vhost, queue });
    }
  }

  checkConsumer({ kind, spec }: Pick<AmqpQueue, "kind" | "spec">, table: FieldTable): void {
    this.checkArguments(spec, table);
    if (kind === "stream" || fieldOf(table, "x-stream-offset") === undefined) return;
    const remedy = "declare the queue with the x-queue-type stream";
    this.warn("the argument x-stream-offset", remedy, { vhost: spec.vhost, queue: spec.name });
  }

  checkPolicy({ vhost, name: policy, definition }: PolicySpec): void {
    for (const [key, value] of Object.entries(definition)) {
      if (POLICY_KEYS.includes(key) || (key === "dead-letter-strategy" && value === "at-least-once")) continue;
      this.warn(`the policy key ${shown(key)}`, `use only ${POLICY_KEYS.join(", ")}`, { vhost, policy });
    }
  }

  /** @param place names the first object that has the setting */
  warn(ignored: string, remedy: string, place: Readonly<Record<string, string>>): void {
    warnOnce(this.#logger, ignored, { ignored, remedy, ...place }, "accepted an AMQP setting that has no effect");
  }
}
