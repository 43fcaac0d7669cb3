import { QuireError } from "../../base/errors.ts";
import { systemClock } from "../../base/system-ports.ts";
import { formatBytes, formatCount } from "../../base/text/format.ts";
import type { Quire } from "../../client/index.ts";
import type { RestoreChoices } from "../../tools/backup/restore-plan.ts";
import { destinationArgument, openStore, storeOptions } from "../backup/open-store.ts";
import { command } from "../command-line/command.ts";
import { interruption } from "../command-line/signals.ts";
import { connectionOptions, withQuire } from "../options/connection.ts";
import { parseOffsetOption } from "../options/offset-option.ts";
import { dryRunOption, jsonOption, yesOption } from "../options/shared-options.ts";
import { refuseBareTime, retentionFrom } from "../options/topic-settings.ts";
import { paragraph, plural, print, printJson, printMessage } from "../output/print.ts";
import { showProgressBar } from "../output/progress-bar.ts";
import { isConfirmed } from "../output/prompt.ts";

const TIME_VALUES = "an age (15m), or a time (2026-01-31T08:00Z; without Z in local time; or @ and ms since 1970)";

export const restoreCommand = command({
  usage: "restore [destination]",
  summary: "Bring a backup into a cluster, with every offset. The same command continues after an interruption",
  positionals: {
    destination: { type: "string", describe: `${destinationArgument.destination.describe}. Not with --attach` },
  },
  options: {
    attach: {
      type: "boolean",
      default: false,
      describe: "Serve the tiered topics in the brokers' tiering.store, in place of a backup. Copies nothing",
    },
    "take-over": {
      type: "boolean",
      default: false,
      describe: "With --attach: take the store from a lost cluster. Without it, that cluster's topics are read-only",
    },
    "retention-time": {
      type: "string",
      requiresArg: true,
      describe: "With --attach: keep records this long, such as 30d. 0: no limit. Default: as before",
    },
    "retention-size": {
      type: "string",
      requiresArg: true,
      describe: "With --attach: the same by the size of a partition, such as 10GiB",
    },
    backup: { type: "string", requiresArg: true, conflicts: "time", describe: "Id of the backup. Default: the newest" },
    time: { type: "string", requiresArg: true, describe: `Restore the records up to this point: ${TIME_VALUES}` },
    topic: {
      type: "string",
      array: true,
      requiresArg: true,
      describe: "Only these topics, without users, rules and quotas; * matches any text",
    },
    rename: { type: "string", array: true, requiresArg: true, describe: "OLD=NEW: restore a topic under another name" },
    replicas: { type: "number", requiresArg: true, describe: "At most this many replicas, for a smaller cluster" },
    "no-groups": {
      type: "boolean",
      default: false,
      describe: "Leave out consumer groups, queue groups, schedules, AMQP objects and the state of MQTT",
    },
    "no-access": { type: "boolean", default: false, describe: "Leave out users, rules and quotas" },
    ...dryRunOption,
    ...yesOption,
    ...storeOptions,
    ...jsonOption,
    ...connectionOptions,
  },
  examples: [
    ["$0 restore /mnt/backups/quire --dry-run", "show the plan for the newest backup"],
    [
      "$0 restore /mnt/backups/quire --time 2026-01-31T08:00Z --replicas 1",
      "everything as it was at that time, into a single broker",
    ],
    [
      "$0 restore /mnt/backups/quire --topic orders --rename orders=orders-old --no-groups",
      "one topic, beside the one in use",
    ],
    ["$0 restore --attach --take-over", "continue the tiered topics of a lost cluster"],
  ],
  async run(args) {
    const timeMs = args.time === undefined ? undefined : parseTime(args.time);
    const choices = parseChoices({
      ...args,
      groups: !args["no-groups"],
      access: !args["no-access"],
    });
    checkSource(args);
    if (args.destination === undefined) {
      refuseBareTime("retention-time", args["retention-time"]);
      const retention = retentionFrom(args);
      const { runAttach } = await import("../backup/run-attach.ts");
      return await withQuire(args, (quire: Quire) =>
        runAttach(quire, { ...choices, retention, takesOver: args["take-over"] }, args),
      );
    }
    // Loaded only here, because `--help` does not need gRPC.
    const [
      { Destination },
      { pointAt, pointOf },
      { planRestore },
      { planFacts, planText },
      { runRestore },
      { leftOutOfRestore },
    ] = await Promise.all([
      import("../../tools/backup/destination.ts"),
      import("../../tools/backup/restore-point.ts"),
      import("../../tools/backup/restore-plan.ts"),
      import("../backup/plan-text.ts"),
      import("../../tools/backup/run-restore.ts"),
      import("../../tools/state-kinds/left-out.ts"),
    ]);
    const destination = new Destination(await openStore({ ...args, destination: args.destination }));
    const point =
      args.backup === undefined
        ? await pointAt(destination, timeMs ?? Number.POSITIVE_INFINITY)
        : pointOf(await destination.manifest(args.backup));
    const { stateKinds } = await import("../../installed/state-kinds.ts");
    await withQuire(args, async (quire: Quire) => {
      const planned = await planRestore(quire, destination, point, { ...choices, stateKinds });
      const plan = { ...planned, leftOut: await leftOutOfRestore(quire, planned, { ...choices, stateKinds }) };
      if (!args.json) print(planText(plan, timeMs));
      if (args["dry-run"]) return args.json ? printJson(planFacts(plan)) : print("\nNothing was changed.");
      if (
        !(await isConfirmed({
          question: `\nThis writes to cluster ${quire.clusterId}.`,
          word: "restore",
          yes: args.yes,
        }))
      )
        return;
      const signal = interruption();
      const bar = showProgressBar("Restoring", { orLines: !args.json });
      const again = [`--backup ${point.backup}`, `--time @${point.timeMs}`][Number(point.laterBackup !== undefined)];
      const warnings: string[] = [];
      const usersWithoutSecrets = await runRestore(quire, destination, plan, {
        signal,
        onWarning: (warning) => warnings.push(warning),
        onProgress: (share, bytes, topics) =>
          bar.update(
            share,
            () => `${formatBytes(bytes)}, ${formatCount(topics)} of ${plural(plan.topics.length, "topic")} set up`,
          ),
      })
        .finally(() => bar.stop())
        .catch((thrown: unknown) => {
          if (!args.json)
            printMessage(`The restore is not complete. To continue it, run the command again with ${again}.`);
          if (!signal.aborted) throw thrown;
        });
      if (usersWithoutSecrets === undefined) return;
      if (args.json)
        return printJson({
          ...planFacts(plan),
          usersWithoutSecrets,
          ...(warnings.length > 0 && { warnings: [...(plan.warnings ?? []), ...warnings] }),
        });
      for (const warning of warnings) printMessage(`Warning: ${warning}.`);
      print(`\nRestored ${plural(plan.topics.length, "topic")}.`);
      if (usersWithoutSecrets.length === 0) return;
      print(
        paragraph(
          "A backup has no secrets. " +
            `Use quire user update and quire token create for these users: ${usersWithoutSecrets.join(", ")}`,
        ),
      );
    });
  },
});

/** @throws QuireError INVALID_FIELD unless the arguments name either a backup or the brokers' store */
function checkSource(args: Readonly<Record<string, unknown>>): void {
  const refuse = (message: string): never => {
    throw new QuireError("INVALID_FIELD", message);
  };
  const forAttach = ["take-over", "retention-time", "retention-size"].find((name) => (args[name] ?? false) !== false);
  if (args["attach"] === true) {
    const given = ["destination", "backup", "time", ...Object.keys(storeOptions)].find(
      (name) => args[name] !== undefined,
    );
    if (given !== undefined)
      refuse(
        "--attach uses the newest state in the brokers' tiering.store; " +
          `leave out ${given === "destination" ? "the " : "--"}${given}`,
      );
  } else if (forAttach !== undefined) refuse(`--${forAttach} needs --attach; add it`);
  else if (args["destination"] === undefined)
    refuse("the destination is missing; name the folder or bucket of the backup, or use --attach");
}

/** @throws QuireError INVALID_FIELD */
function parseTime(text: string): number {
  try {
    const time = parseOffsetOption("time", text, systemClock.wallMs());
    if (typeof time === "object" && "timestampMs" in time) return time.timestampMs;
  } catch (thrown) {
    if (!(thrown instanceof QuireError)) throw thrown;
  }
  throw new QuireError("INVALID_FIELD", `--time ${text} is not ${TIME_VALUES}`);
}

interface ChoiceArgs extends Pick<RestoreChoices, "groups" | "access"> {
  readonly topic: string[] | undefined;
  readonly rename: string[] | undefined;
  readonly replicas: number | undefined;
}

/** @throws QuireError INVALID_FIELD */
function parseChoices({
  topic = [],
  rename = [],
  replicas,
  groups,
  access,
}: ChoiceArgs): Omit<RestoreChoices, "stateKinds"> {
  if (replicas === 0) throw new QuireError("INVALID_FIELD", "--replicas is 0; use 1 or more");
  const renames = new Map<string, string>();
  for (const text of rename) {
    const [, from, to] = /^([^=]+)=([^=]+)$/.exec(text) ?? [];
    if (from === undefined || to === undefined || renames.has(from))
      throw new QuireError("INVALID_FIELD", `--rename ${text}: use OLD=NEW, once for a topic`);
    renames.set(from, to);
  }
  return { topics: topic, renames, replicasMax: replicas, groups, access };
}
