/** The operations that are not generated, each with its reason. Every other answer must be equal. */
import { fieldOf, stringOf } from "../../../../src/protocols/amqp/model/field-table.ts";
import { queueRulesOf } from "../../../../src/protocols/amqp/model/queue-rules.ts";
import { keysIn } from "../../../../src/protocols/amqp/model/routing-keys.ts";
import type { QueueRules } from "../../../../src/protocols/amqp/model/topology.ts";
import type { Difference } from "../../../support/finder/difference.ts";
import { fieldAt } from "../field-at.ts";
import type { Model, QueueModel } from "./model.ts";
import { connectionOf, type Operation, type Style } from "./operation.ts";

interface Case extends Operation, Style {
  readonly model: Model;
  /** The queue that the method names, if it exists. */
  readonly queue: QueueModel | undefined;
  /** Whether the method is a get or a consume. */
  readonly takes: boolean;
  /** Returns a text argument of a queue's declaration, or the empty text for another type. */
  argument(name: string): string | undefined;
}

interface Row extends Difference<Operation> {
  /** Whether the operation is left out, because the queues would differ afterwards. */
  readonly excludes?: (operation: Case) => boolean;
}

/** The rows of the manual's list that are about messaging. */
export const MESSAGING_ROWS: readonly Row[] = [
  {
    area: "Deleted queues",
    inQuire: "Settling a message of a deleted queue never affects a new queue with its name.",
    reason: "RabbitMQ can settle another message of the new queue in its place, which is then lost.",
    excludes: (each) => each.method.kind === "queue.declare" && each.queue === undefined && isHeld(each),
  },
  {
    area: "Prefetch",
    inQuire: "A message of a cancelled consumer gives no room to a new consumer with the same tag when it is settled.",
    reason: "RabbitMQ lets that consumer exceed its prefetch limit.",
    excludes({ method, model, channel }) {
      const { prefetch, held } = model.channel(channel);
      return method.kind === "basic.consume" && prefetch > 0 && held.some(({ consumer }) => consumer !== undefined);
    },
  },
  {
    area: "Transactions",
    inQuire: "A commit succeeds if a queue was deleted after the publish. RabbitMQ can close the connection with 506.",
    reason: "The message would have been deleted with its queue.",
    covers: ({ step, field, original }) =>
      step.method.kind === "tx.commit" && field.endsWith(".replyCode") && original === 506,
    diverges: true,
  },
  {
    area: "Queue types",
    inQuire:
      "Each of the types classic and quorum has the features of the other. A quorum queue serves exclusive " +
      "consumers, `if-empty`, `if-unused`, and `basic.get` beside a single active consumer. A queue without a type " +
      "accepts the arguments of quorum queues, and a declaration may name the other type.",
    reason: "Both are the same replicated queue, and quorum can be the default type of a RabbitMQ node.",
    excludes({ method, queue, argument }) {
      if (argument("x-delivery-limit") !== undefined) return argument("x-queue-type") === undefined;
      if (queue?.isQuorum !== true) return false;
      return (
        (method.kind === "basic.consume" && method.exclusive) ||
        (method.kind === "queue.delete" && (method.ifEmpty || method.ifUnused)) ||
        (method.kind === "basic.get" && rulesOf(queue).singleActiveConsumer)
      );
    },
  },
  {
    area: "Consumer count",
    inQuire: "A channel that only holds a message of a quorum queue is not counted as a consumer.",
    reason: "RabbitMQ's classic queues do not count it either.",
    excludes: (each) => each.method.kind === "queue.declare" && each.queue?.isQuorum === true && isHeld(each),
  },
  {
    area: "Order",
    inQuire: "A requeued message returns to its original position, even in a quorum queue.",
    reason: "The order of publishing is kept, as in RabbitMQ's classic queues.",
    excludes: (each) => each.takes && each.queue?.isQuorum === true && mayHoldSeveral(each),
  },
  {
    area: "Length limits",
    inQuire:
      "Limits are exact. RabbitMQ's quorum queues overshoot them with `reject-publish`, and lack `reject-publish-dlx`.",
    reason: "The leader of a queue decides before it stores a message.",
    excludes: (each) => each.argument("x-queue-type") === "quorum" && rejects(each),
  },
  {
    area: "Length limits",
    inQuire:
      "A waiting consumer receives a requeued message before the limit can drop it. A stored queue drops its oldest " +
      "message regardless of priority. A message that is both expired and beyond the limit may die for either reason.",
    reason: "A queue is a log, which is trimmed at its start.",
    excludes(each) {
      const { method, content, model, queue } = each;
      if (method.kind === "basic.consume")
        return queue?.isQuorum === false && dropsHead(rulesOf(queue)) && (!method.noAck || isHeld(each));
      const declaration = method.kind === "basic.publish" ? model.queues.get(method.routingKey)?.declaration : method;
      if (declaration?.kind !== "queue.declare") return false;
      const rules = rulesOf({ declaration });
      const expiresAtOnce = rules.messageTtlMs === 0 || content?.properties.expiration === "0";
      return dropsHead(rules) && (expiresAtOnce || rules.priorityMax > 0);
    },
  },
  {
    area: "Expiry",
    inQuire: "Every message expires on time. RabbitMQ expires a message only at the head of its queue.",
    reason: "Retries with different delays can share a queue.",
    // A requeue can put the message behind a held or more urgent one.
    excludes({ method, content, model, channel }) {
      if (method.kind !== "basic.publish" || content?.properties.expiration !== "0") return false;
      const queue = model.queues.get(method.routingKey);
      const hasHeld = model.channels.some(({ held }) => held.some((message) => message.queue === method.routingKey));
      return model.channel(channel).mode === "tx" || queue?.ready !== 0 || hasHeld || rulesOf(queue).priorityMax > 0;
    },
  },
  {
    area: "Dead letters",
    inQuire:
      "They are delivered at least once, whatever `x-dead-letter-strategy` says. While a target rejects them, " +
      "they are held back and `quire cluster status` reports it. Without a dead-letter exchange, messages over the " +
      "delivery limit are kept; see `quire queue dead list`.",
    reason: "RabbitMQ can drop these messages.",
    excludes: (each) => each.isChained && rejects(each),
  },
  {
    area: "Dead letters",
    inQuire: "`x-death` lists a routing key that is visible and also in `BCC`. RabbitMQ leaves it out.",
    reason: "The key is no secret, and RabbitMQ's list can become empty.",
    excludes({ method, content }) {
      const [visible = [], blind = []] = ["CC", "BCC"].map((name) => keysIn(content?.properties.headers, name));
      return method.kind === "basic.publish" && blind.some((key) => key === method.routingKey || visible.includes(key));
    },
  },
  {
    area: "Confirms",
    inQuire: "A `basic.nack` for one message has neither `multiple` nor `requeue`. RabbitMQ sets both.",
    reason: "Both forms refuse the same message, and `requeue` means nothing to a publisher.",
    covers: ({ field, original, parents }) =>
      /\.(multiple|requeue)$/.test(field) && original === true && fieldAt(parents.quire, "kind") === "basic.nack",
  },
  {
    area: "Transactions",
    inQuire: "If a full queue rejects a message, the whole commit fails. RabbitMQ commits the rest.",
    reason: "A commit is atomic.",
    excludes: (each) => each.hasTransactions && rejects(each),
  },
];

/** RabbitMQ's own answer depends on a race. */
const UNDETERMINED: Readonly<Record<string, (operation: Case) => boolean>> = {
  "The channels of a closing connection end in any order, so one can get the messages that another returns.": (each) =>
    each.takes && queuesInUse(each, (other) => other !== each.channel).includes(nameOf(each)),
  "The messages of one nack return consumer by consumer, in any order.": ({ method, model, channel }) =>
    method.kind === "basic.nack" &&
    method.multiple &&
    new Set(model.channel(channel).held.map(({ consumer }) => consumer)).size > 1,
  "The dead letters of two queues reach a third one in any order.": (each) =>
    each.takes && each.isChained && queuesInUse(each, () => true).some((name) => name !== nameOf(each)),
};

const nameOf = ({ method }: Operation): string => ("queue" in method ? method.queue : "");

const rulesOf = ({ declaration }: Pick<QueueModel, "declaration">): QueueRules => queueRulesOf(declaration.arguments);

const dropsHead = ({ overflow, lengthMax, lengthBytesMax }: QueueRules): boolean =>
  overflow === "drop-head" && (lengthMax ?? lengthBytesMax) !== undefined;

const rejects = ({ argument }: Case): boolean => argument("x-overflow")?.startsWith("reject") === true;

const isHeld = (each: Case): boolean =>
  each.model.channels.some(({ held }) => held.some(({ queue }) => queue === nameOf(each)));

/** Returns the queues that these channels of the operation's connection use. */
const queuesInUse = ({ model, channel }: Case, counts: (channel: number) => boolean): string[] =>
  model.channels.flatMap(({ queues }, other) =>
    connectionOf(other) === connectionOf(channel) && counts(other) ? queues : [],
  );

function mayHoldSeveral(each: Case): boolean {
  const { method, model, channel } = each;
  const isUnlimited = method.kind === "basic.consume" && !method.noAck && model.channel(channel).prefetch !== 1;
  return isUnlimited || model.channels.some(({ queues }) => queues.includes(nameOf(each)));
}

/** The row of the episodes on the deliveries of a dead letter, which can return to a quorum queue. */
const carriesDeliveryCount = ({ isChained, argument }: Case): boolean =>
  isChained && argument("x-queue-type") === "quorum" && Boolean(argument("x-dead-letter-exchange"));

export function isExcluded(operation: Operation, model: Model, style: Style): boolean {
  const { method } = operation;
  const argument = (name: string): string | undefined => {
    const field = method.kind === "queue.declare" ? fieldOf(method.arguments, name) : undefined;
    return field && (stringOf(field) ?? "");
  };
  const takes = method.kind === "basic.get" || method.kind === "basic.consume";
  const each = { ...operation, ...style, model, queue: model.queues.get(nameOf(operation)), takes, argument };
  if (carriesDeliveryCount(each)) return true;
  return MESSAGING_ROWS.some((row) => row.excludes?.(each)) || Object.values(UNDETERMINED).some((races) => races(each));
}
