import { QuireError } from "../../base/errors.ts";
import { formatBytes } from "../../base/text/format.ts";
import type { Quire } from "../../client/index.ts";
import { type AttachChoices, type AttachReport, attachStore } from "../../tools/backup/attach-store.ts";
import { paragraph, plural, print, printJson, printMessage, table } from "../output/print.ts";
import { isConfirmed } from "../output/prompt.ts";

interface AttachArgs {
  readonly json: boolean;
  readonly yes: boolean;
  readonly "dry-run": boolean;
}

/** Shows the plan of `quire restore --attach`, and carries it out after a confirmation. */
export async function runAttach(
  quire: Quire,
  choices: AttachChoices,
  { json, yes, "dry-run": isDry }: AttachArgs,
): Promise<void> {
  const plan = await attachStore(quire, choices, { validateOnly: true });
  if (plan.topics.length + plan.warnings.length === 0 && !choices.takesOver) {
    throw new QuireError(
      "TOPIC_NOT_FOUND",
      "the store has no topics; give the brokers the tiering.store of the cluster that wrote them",
    );
  }
  if (!json) print(`${topicsText(plan)}\n\n${paragraph(ownerText(plan))}`);
  if (isDry) return json ? printJson(plan) : print("\nNothing was changed.");
  if (!(await isConfirmed({ question: `\nThis writes to cluster ${quire.clusterId}.`, word: "attach", yes }))) return;
  if (!json && choices.takesOver && !plan.isOwned) printMessage("Waiting until the former owner can no longer write.");
  const done = await attachStore(quire, choices, { validateOnly: false }).catch((thrown: unknown) => {
    if (!json) printMessage("Not all topics are attached. To continue, run the command again.");
    throw thrown;
  });
  if (json) return printJson(done);
  if (topicsText(done) !== topicsText(plan)) print(`\nThe store has changed since the plan:\n\n${topicsText(done)}`);
  print(
    "\nAttached " +
      `${plural(done.topics.filter(({ wasPresent }) => !wasPresent).length, "topic")}${done.readOnly ? ", read-only" : ""}.`,
  );
  if (!done.readOnly)
    printMessage(
      "If you have a backup, restore it before you start your programs. " +
        "It adds the groups, the users and the other topics.",
    );
}

function ownerText({ isOwned, readOnly, ownerClusterId }: AttachReport): string {
  if (isOwned) return "This cluster owns the store.";
  const owner = `The store belongs to ${ownerClusterId === "" ? "no cluster" : `cluster ${ownerClusterId}`}.`;
  if (readOnly)
    return (
      `${owner} The topics will be read-only, and the store stays unchanged. ` +
      "If their cluster is lost, add --take-over."
    );
  return (
    `${owner} This cluster takes the whole store over, and no other can upload there afterwards. ` +
    "The retention of the attached topics applies at once."
  );
}

function topicsText({ topics, warnings }: AttachReport): string {
  const rows = topics.flatMap(({ name, replicas, wasPresent, replacesReadOnly, partitions }) =>
    partitions.map(({ partition, startOffset, endOffset, endMs, bytes }) => [
      `${name}/${partition}`,
      endOffset > startOffset ? `${startOffset} to ${endOffset - 1}` : "none",
      endMs === 0 ? "-" : new Date(endMs).toISOString(),
      formatBytes(bytes),
      replicas,
      wasPresent ? "none: present" : replacesReadOnly ? "replace" : "attach",
    ]),
  );
  const replaced = topics
    .filter((topic) => topic.replacesReadOnly)
    .map(({ name }) => `the groups of the read-only topic ${name} lose their progress`);
  const list =
    rows.length === 0
      ? "The store has no topics to attach."
      : table(["PARTITION", "OFFSETS", "UNTIL", "SIZE", "REPLICAS", "ACTION"], rows);
  return [list, ...[...warnings, ...replaced].map((warning) => `Warning: ${warning}.`)].join("\n");
}
