/** The operations that are not generated, each with its reason. Every other answer must be equal. */
import { fieldOf, stringOf } from "../../../src/protocols/amqp/model/field-table.js";
import { queueRulesOf } from "../../../src/protocols/amqp/model/queue-rules.js";
import { keysIn } from "../../../src/protocols/amqp/model/routing-keys.js";
import type { QueueRules } from "../../../src/protocols/amqp/model/topology.js";
import type { Model, QueueModel } from "./model.js";
import { connectionOf, type Operation } from "./operation.js";

interface Style {
  readonly isChained: boolean;
  readonly hasTransactions: boolean;
}

interface Case extends Operation, Style {
  readonly model: Model;
  /** The queue that the method names, if it exists. */
  readonly queue: QueueModel | undefined;
  /** Whether the method is a get or a consume. */
  readonly takes: boolean;
  /** Returns a text argument of a queue's declaration, or the empty text for another type. */
  argument(name: string): string | undefined;
}

type Table = Readonly<Record<string, (operation: Case) => boolean>>;

/** Quire differs on purpose. docs/reference/amqp.md describes these differences for users. */
const INTENDED: Table = {
  "Without a type, Quire accepts the arguments of quorum queues, which can be the default type of a RabbitMQ node.": ({
    argument,
  }) => argument("x-delivery-limit") !== undefined && argument("x-queue-type") === undefined,
  "Quire's quorum queues have the features of classic ones: exclusive consumers and conditional deletion.": ({
    method,
    queue,
  }) =>
    queue?.isQuorum === true &&
    ((method.kind === "basic.consume" && method.exclusive) ||
      (method.kind === "queue.delete" && (method.ifEmpty || method.ifUnused))),
  "Quire serves basic.get on a quorum queue with a single active consumer.": ({ method, queue }) =>
    method.kind === "basic.get" && queue?.isQuorum === true && rulesOf(queue).singleActiveConsumer,
  "RabbitMQ counts a channel that holds a message of a quorum queue as a consumer.": (each) =>
    each.method.kind === "queue.declare" && each.queue?.isQuorum === true && isHeld(each),
  "Quire offers a requeued message to a waiting consumer before a length limit drops it. RabbitMQ's classic queues drop it first.":
    (each) =>
      each.method.kind === "basic.consume" &&
      each.queue?.isQuorum === false &&
      dropsHead(rulesOf(each.queue)) &&
      (!each.method.noAck || isHeld(each)),
  "A message that is both expired and beyond a length limit may die for either reason.": ({
    method,
    content,
    model,
  }) => {
    const declaration = method.kind === "basic.publish" ? model.queues.get(method.routingKey)?.declaration : method;
    const rules = declaration?.kind === "queue.declare" ? rulesOf({ declaration }) : undefined;
    return (
      rules !== undefined && dropsHead(rules) && (rules.messageTtlMs === 0 || content?.properties.expiration === "0")
    );
  },
  "RabbitMQ removes the keys of BCC from x-death even if they are also visible keys.": ({ method, content }) => {
    const [visible = [], blind = []] = ["CC", "BCC"].map((name) => keysIn(content?.properties.headers, name));
    return method.kind === "basic.publish" && blind.some((key) => key === method.routingKey || visible.includes(key));
  },
  "Quire's quorum queues refuse at their exact limit. RabbitMQ's overshoot it, and lack reject-publish-dlx.": ({
    argument,
  }) => argument("x-queue-type") === "quorum" && argument("x-overflow")?.startsWith("reject") === true,
  "Requeued messages return to their place in quorum queues too. With one unacknowledged message, the order is the same.":
    (each) => each.takes && each.queue?.isQuorum === true && mayHoldSeveral(each),
  "Quire expires a message on time, and RabbitMQ only at the head of its queue. A requeue can put it behind a held or more urgent one.":
    (each) => {
      const { method, content, model, channel } = each;
      if (method.kind !== "basic.publish" || content?.properties.expiration !== "0") return false;
      const queue = model.queues.get(method.routingKey);
      const hasHeld = model.channels.some(({ held }) => held.some((message) => message.queue === method.routingKey));
      return model.channel(channel).mode === "tx" || queue?.ready !== 0 || hasHeld || rulesOf(queue).priorityMax > 0;
    },
  "Quire sends a dead letter again if its target refuses it. RabbitMQ's classic queues drop it.": ({
    argument,
    isChained,
  }) => isChained && argument("x-overflow")?.startsWith("reject") === true,
  "A transaction is atomic in Quire. RabbitMQ commits the part that a full queue does not refuse.": ({
    argument,
    hasTransactions,
  }) => hasTransactions && argument("x-overflow")?.startsWith("reject") === true,
};

/** RabbitMQ's own answer depends on a race. */
const UNDETERMINED: Table = {
  "The channels of a closing connection end in any order, so one can get the messages that another returns.": (each) =>
    each.takes && queuesInUse(each, (other) => other !== each.channel).includes(nameOf(each)),
  "The dead letters of two queues reach a third one in any order.": (each) =>
    each.takes && each.isChained && queuesInUse(each, () => true).some((name) => name !== nameOf(each)),
};

const nameOf = ({ method }: Operation): string => ("queue" in method ? method.queue : "");

const rulesOf = ({ declaration }: Pick<QueueModel, "declaration">): QueueRules => queueRulesOf(declaration.arguments);

const dropsHead = ({ overflow, lengthMax, lengthBytesMax }: QueueRules): boolean =>
  overflow === "drop-head" && (lengthMax ?? lengthBytesMax) !== undefined;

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

export function isExcluded(operation: Operation, model: Model, style: Style): boolean {
  const { method } = operation;
  const argument = (name: string): string | undefined => {
    const field = method.kind === "queue.declare" ? fieldOf(method.arguments, name) : undefined;
    return field && (stringOf(field) ?? "");
  };
  const takes = method.kind === "basic.get" || method.kind === "basic.consume";
  const each = { ...operation, ...style, model, queue: model.queues.get(nameOf(operation)), takes, argument };
  return [...Object.values(INTENDED), ...Object.values(UNDETERMINED)].some((applies) => applies(each));
}
