import { inMix, type Mutant, mutantsOf } from "../../../simulation/mutants/mutant.ts";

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
  mutant("a dead letter is finished although its target has not confirmed it", [
    "protocols/amqp/state/message-limits/exchange-letters.ts",
    "refusals.get(position)",
    "undefined",
  ]),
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
