import { defaultsBetween, isBefore } from "../../base/settings/compatibility.ts";
import type { ChangedDefault, ClusterCompatibility } from "../../client/index.ts";
import { command } from "../command-line/command.ts";
import { releaseFrom } from "../options/compatibility.ts";
import { connectionOptions, withQuire } from "../options/connection.ts";
import { jsonOption, yesOption } from "../options/shared-options.ts";
import { paragraph, plural, print, printJson, printMessage, prose } from "../output/print.ts";
import { isAsked, isConfirmed } from "../output/prompt.ts";

export const clusterCompatibilityCommand = command({
  usage: "cluster compatibility",
  summary: "Show or change the release whose defaults the cluster uses",
  options: {
    set: { type: "string", requiresArg: true, describe: "Use the defaults of this release, such as 0.4" },
    "dry-run": { type: "boolean", default: false, describe: "With --set: only show what would change" },
    ...yesOption,
    ...jsonOption,
    ...connectionOptions,
  },
  examples: [
    ["$0 cluster compatibility", "the present value, and what newer ones would change"],
    ["$0 cluster compatibility --set 0.4", "takes effect at once; an older value can be set again"],
  ],
  async run(args) {
    const wanted = args.set === undefined ? undefined : releaseFrom(args.set, "--set");
    await withQuire(args, async (quire) => {
      const present = await quire.admin.compatibility();
      const release = wanted ?? present.newestRelease;
      const changes = defaultsBetween(present.defaults, present.release, release);
      const isChange = wanted !== undefined && wanted !== present.release && !args["dry-run"];
      const preview = previewText(present, release, changes);
      if (isChange) {
        if (isAsked(args.yes)) printMessage(`${preview}\n`);
        const question = "The change takes effect at once, on all brokers.";
        if (!(await isConfirmed({ question, word: wanted, yes: args.yes }))) return;
        await quire.admin.setCompatibility(wanted);
      }
      const now = isChange ? { ...present, release } : present;
      if (args.json) return printJson({ ...now, before: present.release, changes });
      if (isChange) print(resultText(present, release, isAsked(args.yes) ? [] : changes));
      else print(preview + (release === present.release ? "" : `\n\nTo change it: ${setCommand(release)}`));
      if (now.brokerRelease !== "" && now.brokerRelease !== now.release) printMessage(overrideText(now));
    });
  },
});

const setCommand = (release: string): string => `quire cluster compatibility --set ${release}`;

function previewText(present: ClusterCompatibility, release: string, changes: readonly ChangedDefault[]): string {
  const first = `The cluster uses the defaults of release ${present.release}`;
  if (release === present.release) return release === present.newestRelease ? `${first}, the newest.` : `${first}.`;
  if (changes.length === 0) return `${first}. Those of ${release} are the same.`;
  const head = `${first}. Release ${release} differs in ${plural(changes.length, "default")}:`;
  return [head, ...changes.map((change) => changeText(present, release, change))].join("\n\n");
}

function resultText(before: ClusterCompatibility, release: string, changes: readonly ChangedDefault[]): string {
  const head = `The cluster now uses the defaults of release ${release} instead of ${before.release}.`;
  return [head, ...changes.map((change) => changeText(before, release, change))].join("\n\n");
}

function changeText({ nodeId }: ClusterCompatibility, release: string, row: ChangedDefault): string {
  const isReturn = isBefore(release, row.changedIn);
  const values = [row.formerValue, row.newValue].map((value) => value || "empty");
  const [from, to] = isReturn ? values.reverse() : values;
  const safety = isReturn ? " (less safe)" : " (safer)";
  const effect = isReturn ? `No longer holds: ${row.change}` : row.change;
  const text = row.isSet ? `No effect on broker ${nodeId}, which sets a value of its own.` : effect;
  return `${row.setting}: ${from} -> ${to}${row.isSafer ? safety : ""}\n${prose([["", text]])}`;
}

const overrideText = ({ nodeId, brokerRelease }: ClusterCompatibility): string =>
  paragraph(
    `Broker ${nodeId} has the setting compatibility: ${brokerRelease}, which takes precedence. ` +
      "Remove that setting from all brokers, so that they follow the cluster.",
  );
