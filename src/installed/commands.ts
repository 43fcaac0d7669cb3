import type { Commands } from "../cli/command-line/command-table.js";
import { amqpCommands } from "../protocols/amqp/tools/amqp-commands.js";
import { mqttCommands } from "../protocols/mqtt/tools/mqtt-commands.js";
import { rocketmqCommands } from "../protocols/rocketmq/tools/rocketmq-commands.js";

/** The commands of the protocols, in the order of `quire --help`. */
export const protocolCommands: Commands = {
  ...rocketmqCommands,
  ...amqpCommands,
  ...mqttCommands,
};
