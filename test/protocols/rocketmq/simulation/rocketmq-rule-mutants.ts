import { inMix, type Mutant, mutantsOf } from "../../../simulation/mutants/mutant.ts";

const mutant = mutantsOf("access");

export const rocketmqRuleMutants: readonly Mutant[] = [
  mutant("the topics of a Remoting group are not marked with their sources", [
    "protocols/rocketmq/listener/remoting/consume/failed-messages.ts",
    "await noteSource(routing, topic, source)",
    "return",
  ]),
  mutant("the dead-letter topic of a queue group is not marked with its source", [
    "server/routing/queues/queue-cluster.ts",
    "if (hasDefaultDeadLetters(group))",
    "if (false)",
  ]),
].map((each) => inMix(["rocketmq rules"], each));
