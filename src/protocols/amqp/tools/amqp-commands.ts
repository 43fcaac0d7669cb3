/**
 * The commands of AMQP. Every run of `quire` loads this table, so it imports its commands only when they are needed.
 */
import type { CommandModule } from "yargs";
import type { RuleCheck } from "../../../cli/access/rule-warnings.ts";
import { commandGroup } from "../../../cli/command-line/command.ts";
import { type Commands, lazyGroup } from "../../../cli/command-line/command-table.ts";
import type { AmqpKind } from "../model/descriptions.ts";

const amqpGroup = (kind: AmqpKind, summary: string) => async (): Promise<CommandModule> => {
  const [{ amqpListCommands }, { amqpChangeCommands }] = await Promise.all([
    import("./commands/amqp-list.ts"),
    import("./commands/amqp-change.ts"),
  ]);
  return commandGroup(`amqp ${kind}`, summary, [amqpListCommands[kind], ...amqpChangeCommands[kind]]);
};

const commands: Commands = {
  import: async () => (await import("./commands/amqp-import.ts")).amqpImportCommand,
  export: async () => (await import("./commands/amqp-export.ts")).amqpExportCommand,
  vhost: amqpGroup("vhost", "List, create and delete virtual hosts"),
  queue: amqpGroup("queue", "List, create, purge and delete queues"),
  exchange: amqpGroup("exchange", "List, create and delete exchanges"),
  binding: amqpGroup("binding", "List, create and delete bindings"),
  policy: amqpGroup("policy", "List, set and delete policies"),
  async "user-limit"() {
    const { amqpUserLimitCommands } = await import("./commands/amqp-user-limits.ts");
    return commandGroup("amqp user-limit", "List and set the limits of users", amqpUserLimitCommands);
  },
};

export const amqpRuleCheck: RuleCheck = async (quire, added) =>
  (await import("./check-rules.ts")).checkRules(quire, added);

export const amqpCommands: Commands = {
  amqp: lazyGroup("amqp", "Import RabbitMQ's definitions; show and change exchanges and queues", commands),
};
