import type { Difference, DifferenceList } from "../../support/finder/difference.ts";
import { EPISODE_ROWS } from "./episodes/episode-rows.ts";
import { MANAGEMENT_ROWS } from "./management/management-rows.ts";
import { MESSAGING_ROWS } from "./messaging/exclusions.ts";

/** No subject generates these cases. */
const NOT_GENERATED: readonly Difference[] = [
  {
    area: "Protocols",
    inQuire: "AMQP 0-8 and 1.0, the stream protocol, shovels, federation and tracing are not supported.",
    reason: "They are protocols and plugins of their own.",
  },
  {
    area: "Durability",
    inQuire: "Except for temporary queues, even non-durable exchanges, queues and messages survive restarts.",
    reason: "Every stored queue is replicated on disk.",
  },
  {
    area: "Queue types",
    inQuire:
      "The type determines only which policies apply, priorities, the default delivery limit of 20, and " +
      "`x-delivery-count`. Group sizes are ignored with a warning; use `quire topic update`.",
    reason: "A queue has the replicas of its topic.",
  },
  {
    area: "Priorities",
    inQuire: "[Priorities](docs/reference/amqp.md#priorities) are strict, even in a quorum queue.",
    reason: "RabbitMQ 4.3 does the same, whereas RabbitMQ 4.2 mixes two levels.",
  },
  {
    area: "`if-empty`",
    inQuire:
      "A message that races with `if-empty` either prevents the deletion or is nacked. " +
      "For streams, the check is not atomic.",
    reason: "No confirmed message of a queue is deleted unseen.",
  },
  {
    area: "Delays",
    inQuire:
      "A message with `x-delay` is routed immediately, so later bindings do not apply. Delayed messages are removed " +
      "when their queue is purged or deleted, and make `if-empty` fail. Unless the queue is server-named, " +
      "`x-expires` and auto-delete wait until the existing delayed messages are due.",
    reason: "They wait in their replicated queues. RabbitMQ's plugin keeps them on one node.",
  },
  {
    area: "Prefetch",
    inQuire:
      "When a kombu client sets a new limit, its running consumers are affected too. With `amqp.product: RabbitMQ`, " +
      "kombu behaves as on RabbitMQ, and Celery has one limit for all its classic queues.",
    reason: "kombu expects that of every server that is not named RabbitMQ.",
  },
  {
    area: "Streams",
    inQuire: "`last` is the last message, not the last chunk. `x-stream-filter` is ignored with a warning.",
    reason: "There are no chunks. RabbitMQ's filter also passes other messages, so clients filter again.",
  },
  {
    area: "Consistent hashing",
    inQuire: "Keys are [assigned to other queues](docs/reference/amqp.md#consistent-hashing) than in RabbitMQ.",
    reason: "The assignment does not depend on the order of the bindings, so it survives a restore.",
  },
  {
    area: "Frames",
    inQuire: "Headers that exceed a consumer's `frame_max` are left out, with a warning. RabbitMQ sends the frame.",
    reason: "Clients close the connection on such a frame, and would get the message again without end.",
  },
  {
    area: "Policies",
    inQuire: "Patterns use RE2, and the only supported lookahead is a leading exclusion such as `^(?!amq\\.)`.",
    reason: "No pattern can stall a broker.",
  },
  {
    area: "API: endpoints",
    inQuire: "Only the [listed endpoints](docs/reference/amqp.md#management-api) are served. Others give 404 or 405.",
    reason: "Most others control Erlang nodes or plugins.",
  },
];

const isOfApi = ({ area }: Difference): number => Number(area.startsWith("API"));

export const DIFFERENCES: DifferenceList = {
  title: "RabbitMQ",
  introduction:
    "The original is one node of RabbitMQ 4.2.5, with its plugins for management and consistent hashing. " +
    "Quire has three brokers with optional logins. Both have their default settings otherwise.",
  rows: [...new Set([...MESSAGING_ROWS, ...EPISODE_ROWS, ...MANAGEMENT_ROWS, ...NOT_GENERATED])].sort(
    (a, b) => isOfApi(a) - isOfApi(b) || a.area.localeCompare(b.area, "en"),
  ),
};
