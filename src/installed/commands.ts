import type { RuleCheck } from "../cli/access/rule-warnings.js";
import type { Commands } from "../cli/command-line/command-table.js";
import { amqpCommands, amqpRuleCheck } from "../protocols/amqp/tools/amqp-commands.js";
import { mqttCommands, mqttRuleCheck } from "../protocols/mqtt/tools/mqtt-commands.js";
import { rocketmqCommands } from "../protocols/rocketmq/tools/rocketmq-commands.js";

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
