import type { Target } from "../../fuzz/target.ts";
import { amqpFileTarget } from "../../protocols/amqp/fuzz/amqp-file-target.ts";
import { amqpTargets } from "../../protocols/amqp/fuzz/amqp-targets.ts";
import { mqttBackupTargets, mqttTargets } from "../../protocols/mqtt/fuzz/mqtt-targets.ts";
import { rocketmqFilterTargets, rocketmqTargets } from "../../protocols/rocketmq/fuzz/rocketmq-targets.ts";

/** The parsers of the protocols whose work is counted too. */
// biome-ignore format: one line for each protocol
export const linearProtocolTargets: readonly Target[] = [
  ...amqpTargets,
  ...mqttTargets,
  ...rocketmqFilterTargets,
];

// biome-ignore format: one line for each protocol
export const protocolTargets: readonly Target[] = [
  ...linearProtocolTargets,
  amqpFileTarget,
  ...mqttBackupTargets,
  ...rocketmqTargets,
];
