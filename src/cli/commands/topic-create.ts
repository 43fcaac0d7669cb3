import { ifGiven } from "../../base/if-given.ts";
import { checkTopicName } from "../../base/names.ts";
import { command } from "../command-line/command.ts";
import { tieringNotes } from "../explain/tiering-notes.ts";
import { connectionOptions, withQuire } from "../options/connection.ts";
import { jsonOption } from "../options/shared-options.ts";
import { replicationOptions, topicSettingOptions, topicSettingsFrom } from "../options/topic-settings.ts";
import { plural, print } from "../output/print.ts";
import { pendingChanges, printJsonWith, printPending } from "../status/pending-changes.ts";

export const topicCreateCommand = command({
  usage: "topic create <topic>",
  summary: "Create a topic",
  positionals: { topic: { type: "string", demandOption: true, describe: "Name of the topic: A-Z a-z 0-9 . _ -" } },
  options: {
    partitions: { type: "number", requiresArg: true, describe: "Number of partitions; more can be added later" },
    ...replicationOptions,
    ...topicSettingOptions,
    "if-not-exists": {
      type: "boolean",
      default: false,
      describe: "Succeed if the topic already exists, whatever its settings are",
    },
    "dry-run": { type: "boolean", default: false, describe: "Check everything, and create nothing" },
    ...jsonOption,
    ...connectionOptions,
  },
  examples: [
    ["$0 topic create orders --partitions 6", "with three replicas, or fewer if there are fewer brokers"],
    ["$0 topic create prices --cleanup compact", "keeps the latest record of each key"],
    [
      "$0 topic create audit --replicas 5 --write-quorum 4 --read-quorum 3",
      "quire topic explain --replicas 5 … first shows what this means",
    ],
  ],
  async run(args) {
    checkTopicName(args.topic);
    const settings = topicSettingsFrom(args);
    const { topic, pending } = await withQuire(args, async (quire) => {
      const created = await quire.topic(args.topic).create({
        ...ifGiven("partitions", args.partitions),
        ...ifGiven("replicas", args.replicas),
        ...ifGiven("writeQuorum", args["write-quorum"]),
        ...ifGiven("readQuorum", args["read-quorum"]),
        settings,
        validateOnly: args["dry-run"],
        ifNotExists: args["if-not-exists"],
      });
      const firstNew = args["dry-run"] ? created.partitions : 0;
      return { topic: created, pending: await pendingChanges(quire, created, { quorums: false, firstNew }) };
    });
    if (args.json) return printJsonWith(topic, pending);
    const { name, partitions, replicas, writeQuorum, readQuorum } = topic;
    const quorum = `N=${replicas} W=${writeQuorum} R=${readQuorum}`;
    const state = args["dry-run"] ? "can be created" : pending.length === 0 ? "is ready" : "exists";
    print(`Topic ${name} ${state}: ${plural(partitions, "partition")}, ${quorum}.`);
    if (!args["dry-run"]) print(`The failures that it survives: quire topic explain ${name}`);
    for (const line of tieringNotes(topic, settings)) print(line);
    printPending(pending);
  },
});
