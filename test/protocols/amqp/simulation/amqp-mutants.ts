import { inMix, leftTo, type Mutant, mutantsOf } from "../../../simulation/mutants/mutant.ts";

const mutant = mutantsOf("amqp");

export const amqpMutants: readonly Mutant[] = [
  mutant("a message is confirmed when its first queue has it", [
    "protocols/amqp/listener/channel/publish-batcher.ts",
    "open: routed.queues.length",
    "open: 1",
  ]),
  mutant("a new leader does not flag the messages that its predecessor may have sent", [
    "protocols/amqp/state/consumers/send-horizon.ts",
    "Number(offset < (this.#doubtfulBefore[priority] ?? 0))",
    "0",
  ]),
  leftTo(
    "test/protocols/amqp/scenarios/priorities.slow.test.ts",
    mutant("a mark loses the demotion of its job", [
      "core/broker/queues/state/marks.ts",
      "flags >> DEMOTION_SHIFT",
      "0",
    ]),
  ),
  leftTo(
    "test/protocols/amqp/state/amqp-objects.test.ts",
    mutant("a snapshot loses the limits of virtual hosts", [
      "protocols/amqp/state/amqp-objects.ts",
      "amqp.details ?? []",
      "[]",
    ]),
  ),
  leftTo(
    "test/core/cluster/user-digest.test.ts",
    mutant("simultaneous changes of a user's permissions add up", [
      "core/cluster/metadata/access.ts",
      "!== digest",
      "=== undefined",
    ]),
  ),
  mutant("a dead letter is finished although its target has not confirmed it", [
    "protocols/amqp/state/message-limits/exchange-letters.ts",
    "refusals.get(position)",
    "undefined",
  ]),
  leftTo(
    "test/protocols/amqp/scenarios/grown-topics.slow.test.ts",
    mutant("a queue in a child does not wait for its ancestors", [
      "protocols/amqp/state/consumers/consumers.ts",
      "FencedQueue.of(dispatcher)",
      "undefined",
    ]),
  ),
  mutant("the controller grants a name twice", [
    "protocols/amqp/service/temporary/names/grant-table.ts",
    "(this.#byName.get(key) ?? holder) !== holder",
    "false",
  ]),
  mutant("a closing channel keeps the memory of its transaction", [
    "protocols/amqp/listener/channel/publishing.ts",
    "this.#transaction?.discard();",
    "",
  ]),
  inMix(
    ["producer", "growth", "amqp consumer"],
    mutant("a child stops waiting for a consumer with a prefetch of 1", [
      "core/broker/queues/order/fenced-queue.ts",
      "waiting > 0 || isSerial === true",
      "waiting > 0",
    ]),
  ),
  inMix(
    ["producer", "growth", "amqp getter"],
    mutant("a get ends the wait of a child", [
      "core/broker/queues/order/fenced-queue.ts",
      "remaining === 0",
      "due.waiting === 0",
    ]),
  ),
  inMix(
    ["amqp publisher", "growth", "ordered queue group"],
    mutant("the records in the only partition of an adopted topic have no keys", [
      "protocols/amqp/service/topic-publish.ts",
      "isMapped || !queue.ownsTopic",
      "isMapped || (!queue.ownsTopic && routing.view.topic(queue.topic)?.partitions !== 1)",
    ]),
  ),
];
