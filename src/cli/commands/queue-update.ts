import type { QueueSummary } from "../../client/index.ts";
import { queueSettingRows } from "../../console/web/model/queues.ts";
import { queueLosses } from "../../tools/cluster-file/risks/queue-losses.ts";
import { command } from "../command-line/command.ts";
import { connectionOptions } from "../options/connection.ts";
import { checkQueueChange, queueSettingOptions, queueSettingsFrom } from "../options/queue-settings.ts";
import { jsonOption, yesOption } from "../options/shared-options.ts";
import { print, printJson, table } from "../output/print.ts";
import { isConfirmed } from "../output/prompt.ts";
import { queueArgument, queueSubject, queueTopicOption, typedName, withQueue } from "../queues/find-queue.ts";

export const queueUpdateCommand = command({
  usage: "queue update <group>",
  summary: "Change the retries, limits, filter and other settings of a queue group",
  positionals: queueArgument,
  options: { ...queueTopicOption, ...queueSettingOptions, ...yesOption, ...jsonOption, ...connectionOptions },
  examples: [
    ["$0 queue update mailer --attempts 5 --retry-delay-min 10s", "everything else stays unchanged"],
    ["$0 queue update mailer --rate 100 --rate-period 1min", "at most 100 jobs per minute, for all workers together"],
    ["$0 queue update mailer --rate 0", "remove this limit"],
    ["$0 queue update mailer --key 'eu.#'", "replace the filter: only records with such keys are jobs"],
  ],
  async run(args) {
    const change = queueSettingsFrom(args);
    await withQueue(args, async (queue, before) => {
      checkQueueChange(before, change);
      const question = queueLosses(before, change).join(" ");
      if (question !== "" && !(await isConfirmed({ question, word: typedName(before), yes: args.yes }))) return;
      const after = await queue.update(change);
      return args.json ? printJson(after) : print(difference(before, after));
    });
  },
});

function difference(before: QueueSummary, after: QueueSummary): string {
  const former = new Map(queueSettingRows(before));
  const present = new Map(queueSettingRows(after));
  const changed = [...new Set([...present.keys(), ...former.keys()])].filter(
    (name) => former.get(name) !== present.get(name),
  );
  const rows = changed.map((name) => [name, former.get(name) ?? "none", present.get(name) ?? "none"]);
  if (rows.length === 0) return `${queueSubject(before)} works as before.`;
  return [
    `${queueSubject(before)} is changed.`,
    table(["SETTING", "BEFORE", "NOW"], rows),
    ...(changed.some((name) => name !== "filter")
      ? ["A worker whose program names one of these settings sets it again when it starts."]
      : []),
    ...(changed.includes("filter")
      ? ["Running workers continue. A worker whose program names another filter cannot start."]
      : []),
  ].join("\n\n");
}
