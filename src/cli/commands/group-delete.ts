import { printable } from "../../base/text/printable.ts";
import { command } from "../command-line/command.ts";
import { connectionOptions, withQuire } from "../options/connection.ts";
import { groupArgument, jsonOption, yesOption } from "../options/shared-options.ts";
import { print, printJson } from "../output/print.ts";
import { isConfirmed } from "../output/prompt.ts";
import { rethrowWithQueueHint } from "../queues/find-queue.ts";
import { kafkaOption, noteKafkaGroup } from "../status/kafka-group.ts";

export const groupDeleteCommand = command({
  usage: "group delete <group>",
  summary: "Delete a consumer group that has no members, and its committed offsets",
  positionals: groupArgument,
  options: { ...kafkaOption, ...yesOption, ...jsonOption, ...connectionOptions },
  examples: [["$0 group delete billing --yes", "without confirmation"]],
  async run(args) {
    const name = printable(args.group);
    const question = `This deletes ${args.kafka ? "Kafka group" : "group"} ${name} and its committed offsets.`;
    if (!(await isConfirmed({ question, word: args.group, yes: args.yes }))) return;
    await withQuire(args, async (quire) => {
      await noteKafkaGroup(quire, args);
      await quire
        .groups()
        .delete(args.group, { kafka: args.kafka })
        .catch((thrown: unknown) => rethrowWithQueueHint(quire, thrown, { group: args.group, command: "delete" }));
    });
    if (args.json) return printJson({ deleted: args.group });
    print(`${args.kafka ? "Kafka group" : "Group"} ${name} and its committed offsets are deleted.`);
  },
});
