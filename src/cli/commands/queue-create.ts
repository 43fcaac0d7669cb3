import { QuireError } from "../../base/errors.ts";
import { QUEUE_NUMBERS } from "../../base/queues/queue-setting-rows.ts";
import { queueSettingRows } from "../../console/web/model/queues.ts";
import { command } from "../command-line/command.ts";
import { connectionOptions, withQuire } from "../options/connection.ts";
import { checkQueueChange, namedQueueSettings, queueSettingOptions } from "../options/queue-settings.ts";
import { jsonOption } from "../options/shared-options.ts";
import { print, printJson, table } from "../output/print.ts";
import { queueArgument, queueTitle, queueWords } from "../queues/find-queue.ts";

const { "remove-filter": _, ...settingOptions } = queueSettingOptions;
const DEFAULT_DELAYS = {
  delayMsMin: QUEUE_NUMBERS.retryDelayMsMin.value,
  delayMsMax: QUEUE_NUMBERS.retryDelayMsMax.value,
};

export const queueCreateCommand = command({
  usage: "queue create <group>",
  summary: "Create a queue group before its first worker or consumer starts",
  positionals: queueArgument,
  options: {
    topic: { type: "string", requiresArg: true, demandOption: true, describe: "Topic of the group" },
    order: {
      choices: ["none", "key"],
      default: "none",
      requiresArg: true,
      describe: "key: one job of each key runs at a time. It cannot change later",
    },
    from: {
      choices: ["earliest", "latest"],
      default: "earliest",
      requiresArg: true,
      describe: "latest: skip the records that the topic already has",
    },
    ...settingOptions,
    "if-not-exists": {
      type: "boolean",
      default: false,
      describe: "Succeed if the group already exists, whatever its settings are",
    },
    ...jsonOption,
    ...connectionOptions,
  } as const,
  examples: [
    ["$0 queue create mailer --topic emails --from latest", "only new records are jobs"],
    ["$0 queue create Billing --topic Orders --order key", "a FIFO group for RocketMQ's consumers"],
  ],
  async run(args) {
    const { topic, group, order, from } = args;
    const settings = namedQueueSettings({ ...args, "remove-filter": undefined });
    checkQueueChange({ group, order, retries: DEFAULT_DELAYS }, settings);
    await withQuire(args, async (quire) => {
      const queue = quire.topic(topic).queue(group);
      // `create` would change an existing group, without the question that precedes a loss of jobs.
      const [existing] = await quire.queues({ topic, group });
      if (existing !== undefined) {
        if (args["if-not-exists"])
          return args.json ? printJson(existing) : print(`Nothing is changed: ${queueTitle(existing)} already exists.`);
        const remedy = `change it with "quire queue update ${queueWords(args)}", or use a new group for another order`;
        throw new QuireError("INCONSISTENT_GROUP", `${queueTitle(args)} already exists; ${remedy}`, {
          details: { group },
        });
      }
      const created = await queue.create({ ...settings, order, from });
      return args.json
        ? printJson(created)
        : print(`Created ${queueTitle(created)}.\n\n${table(["SETTING", "VALUE"], queueSettingRows(created))}`);
    });
  },
});
