import { splitAddresses } from "../../base/broker-address.ts";
import { QuireError } from "../../base/errors.ts";
import { systemClock } from "../../base/system-ports.ts";
import { printable } from "../../base/text/printable.ts";
import type { Quire } from "../../client/index.ts";
import { Findings } from "../../tools/mirror/findings.ts";
import { Mirror } from "../../tools/mirror/mirror.ts";
import type { MirrorSource } from "../../tools/mirror/mirror-source.ts";
import { quireSource } from "../../tools/mirror/quire-source.ts";
import { topicChoice } from "../../tools/mirror/topic-choice.ts";
import { command } from "../command-line/command.ts";
import { withoutMark } from "../command-line/operands.ts";
import { interruption, onStopSignal, surviveClosedOutput } from "../command-line/signals.ts";
import { endedOrAborted } from "../live/ended-or-aborted.ts";
import { sideConnection, withSide } from "../mirror/mirror-connection.ts";
import { runMirror } from "../mirror/run-mirror.ts";
import { timeoutMs } from "../options/connection.ts";
import { durationOf } from "../options/unit-options.ts";
import { printMessage } from "../output/print.ts";

const INTERVAL_MS_MIN = 100;
const INTERVAL_MS_MAX = 3_600_000;

const MECHANISMS = ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"] as const;

const text = { type: "string", requiresArg: true } as const;

export const mirrorCommand = command({
  usage: "mirror <topics..>",
  summary: "Keep copies of topics in another cluster up to date, with the same offsets",
  positionals: {
    topics: {
      type: "string",
      array: true,
      demandOption: true,
      default: undefined,
      describe: "Names of topics, or patterns such as 'orders.*'",
    },
  },
  options: {
    "source-brokers": { ...text, describe: "Addresses of the cluster to copy from: host:port,…" },
    "source-profile": {
      ...text,
      describe: "Profile with its brokers, TLS and login. Variables such as QUIRE_SOURCE_TOKEN work too",
    },
    "source-kafka": {
      ...text,
      describe:
        "Copy from a Kafka cluster with these addresses. QUIRE_SOURCE_USER and QUIRE_SOURCE_PASSWORD are its login",
    },
    "source-sasl": {
      ...text,
      choices: MECHANISMS,
      default: "PLAIN",
      describe: "Mechanism of the login at a Kafka cluster",
    },
    "target-brokers": { ...text, describe: "Addresses of the cluster to copy to" },
    "target-profile": {
      ...text,
      describe: "Profile with its brokers, TLS and login. Variables such as QUIRE_TARGET_TOKEN work too",
    },
    "target-kafka": {
      ...text,
      describe: "Addresses of the target's Kafka listeners, which take the positions of Kafka's groups",
    },
    "drop-job-options": {
      type: "boolean",
      default: false,
      describe: "With --source-kafka from a Quire cluster, copy delayed jobs although they then run at once",
    },
    acls: {
      type: "boolean",
      default: false,
      describe: "With --source-kafka, also copy all ACLs, and create the users that they name by certificate",
    },
    exclude: { ...text, describe: "Leave out these topics or patterns: a,b,…" },
    prefix: { ...text, default: "", describe: "Put this text before the names of the copies" },
    groups: {
      ...text,
      default: "*",
      describe: "Copy the positions of these consumer groups and queue groups: a,b,… or '' for none",
    },
    "keep-settings": { type: "boolean", default: false, describe: "Leave the settings of existing copies as they are" },
    once: {
      type: "boolean",
      default: false,
      describe: "Stop when everything that the source has at the start is copied",
    },
    interval: {
      ...text,
      default: "5s",
      describe: "Time between two looks at topics and groups, and between two reports. Records are copied at once",
    },
    json: { type: "boolean", default: false, describe: "Print each report as one line of JSON" },
    timeout: {
      ...text,
      default: "10s",
      describe: "Time limit for connecting, and for a request about topics or groups",
    },
  },
  examples: [
    ["$0 mirror '*' --source-profile main --target-profile standby", "a standby cluster for all topics, until Ctrl-C"],
    ["$0 mirror orders 'payments.*' --source-profile old --target-profile new --once", "the last step of a migration"],
    ["$0 mirror '*' --source-kafka kafka-1:9092 --target-profile new --target-kafka quire-1:9092", "move from Kafka"],
    [
      "$0 mirror 'sales.*' --source-profile paris --target-profile hub --prefix paris.",
      "collect the topics of several clusters",
    ],
  ],
  async run(args) {
    const { once, json, prefix, timeout } = args;
    const intervalMs = intervalOf(args.interval);
    const topics = args.topics.flatMap((topic) => listOf(withoutMark(topic)));
    const choice = topicChoice({ topics, exclude: listOf(args.exclude), groups: listOf(args.groups), prefix });
    const { "source-kafka": sourceKafka, "target-kafka": targetKafka } = args;
    checkKafkaFlags({ sourceKafka, targetKafka, sourceBrokers: args["source-brokers"], groups: args.groups });
    if (args.acls && (sourceKafka === undefined || prefix !== "")) {
      throw new QuireError(
        "INVALID_SETTING",
        '--acls needs --source-kafka, and names without --prefix; from Quire, copy rules with "quire export"',
      );
    }
    const flag = sourceKafka === undefined ? undefined : "--source-kafka";
    const from = await sideConnection("source", {
      brokers: sourceKafka ?? args["source-brokers"],
      flag,
      profile: args["source-profile"],
    });
    const to = await sideConnection("target", { brokers: args["target-brokers"], profile: args["target-profile"] });
    const signal = once ? interruption() : regularStop();
    // A mirror must not end because the reader of its reports has.
    surviveClosedOutput();
    const run = async (source: MirrorSource, target: Quire): Promise<void> => {
      if (source.clusterId === target.clusterId && prefix === "") {
        throw new QuireError(
          "INVALID_SETTING",
          "source and target are the same cluster; name another target, or copy within the cluster with --prefix",
        );
      }
      const findings = new Findings((line) => printMessage(`quire: ${printable(line)}`));
      const mirror = new Mirror({
        source,
        target,
        choice,
        followsSettings: !args["keep-settings"],
        clock: systemClock,
        findings,
      });
      await runMirror(mirror, { once, json, intervalMs, signal });
    };
    const { stateKinds, loadKafkaSource } = await import("../../installed/state-kinds.ts");
    const limits = { timeout, signal };
    const fromQuire = (): Promise<void> =>
      withSide("source", from, limits, (source) =>
        withSide("target", to, limits, (target) => run(quireSource({ source, target, stateKinds }), target)),
      );
    const fromKafka = async (): Promise<void> => {
      const { withKafkaSource } = await loadKafkaSource();
      const listeners = targetKafka === undefined ? undefined : { ...to.cluster, brokers: splitAddresses(targetKafka) };
      const { "source-sasl": mechanism, "drop-job-options": dropsJobOptions } = args;
      const sides = {
        source: from.cluster,
        mechanism,
        target: listeners,
        dropsJobOptions,
        copiesAcls: args.acls,
        timeoutMs: timeoutMs(timeout),
        signal,
      };
      await withSide("target", to, limits, (target) => withKafkaSource(sides, target, (source) => run(source, target)));
    };
    await endedOrAborted(sourceKafka === undefined ? fromQuire() : fromKafka(), signal);
  },
});

/** @throws QuireError INVALID_SETTING */
function checkKafkaFlags({
  sourceKafka,
  targetKafka,
  sourceBrokers,
  groups,
}: Record<"sourceKafka" | "targetKafka" | "sourceBrokers" | "groups", string | undefined>): void {
  const refuse = (message: string): never => {
    throw new QuireError("INVALID_SETTING", message);
  };
  if (sourceKafka !== undefined && sourceBrokers !== undefined)
    refuse("give either --source-brokers or --source-kafka");
  if (sourceKafka === undefined && targetKafka !== undefined) refuse("--target-kafka needs --source-kafka");
  if (sourceKafka !== undefined && targetKafka === undefined && listOf(groups).length > 0) {
    refuse(
      "the positions of Kafka's groups are copied to the Kafka listener of the target; " +
        "give its address with --target-kafka, or copy none with --groups ''",
    );
  }
}

const listOf = (given = ""): string[] => given.split(",").filter((item) => item !== "");

/** Returns a signal for the regular end of a mirror, after which the exit code is 0. */
function regularStop(): AbortSignal {
  const controller = new AbortController();
  onStopSignal(() => controller.abort());
  return controller.signal;
}

/** @throws QuireError INVALID_SETTING */
function intervalOf(interval: string): number {
  const ms = durationOf("interval", interval);
  if (ms !== undefined && ms >= INTERVAL_MS_MIN && ms <= INTERVAL_MS_MAX) return ms;
  throw new QuireError("INVALID_SETTING", `--interval ${interval} is not a duration from 100ms to 1h`);
}
