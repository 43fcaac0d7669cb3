import type { RuleCheck } from "../cli/access/rule-warnings.ts";
import type { Commands } from "../cli/command-line/command-table.ts";
import { amqpCommands, amqpRuleCheck } from "../protocols/amqp/tools/amqp-commands.ts";
import { mqttCommands, mqttRuleCheck } from "../protocols/mqtt/tools/mqtt-commands.ts";
import { rocketmqCommands } from "../protocols/rocketmq/tools/rocketmq-commands.ts";

/** The commands of the protocols, in the order of `quire --help`. */
export const protocolCommands: Commands = {
  ...rocketmqCommands,
  ...amqpCommands,
  ...mqttCommands,
};

/** The sources of the warnings of `quire rule allow` and `quire rule deny`. */
export const protocolRuleChecks: readonly RuleCheck[] = [
  // One line for each protocol.
  amqpRuleCheck,
  mqttRuleCheck,
];
