import { sumOf } from "../../base/algorithms/sum-of.ts";
import { formatBytes } from "../../base/text/format.ts";
import type { BrokerVerification, Quire, RequestedVerification } from "../../client/index.ts";
import { command } from "../command-line/command.ts";
import { ExitCode } from "../command-line/exit-codes.ts";
import { follow, type Remainder } from "../moves/follow.ts";
import { nodeIdFrom, waitingConnectionOptions } from "../moves/move-options.ts";
import { withQuire } from "../options/connection.ts";
import { jsonOption } from "../options/shared-options.ts";
import { paragraph, plural, print, printJson, printMessage } from "../output/print.ts";
import { verificationReport, verificationText } from "../output/verification-text.ts";

export const verifyStartCommand = command({
  usage: "verify start",
  summary: "Read all stored data now, and repair damage from other replicas",
  options: {
    broker: { type: "string", requiresArg: true, describe: "Node id of the only broker to verify. Default: all" },
    wait: {
      type: "boolean",
      default: false,
      describe: "Wait for the result. Exit with 1 if damage remains, and with 3 if some data was not read",
    },
    ...jsonOption,
    ...waitingConnectionOptions,
  },
  examples: [
    ["$0 verify start", "returns at once; quire verify status shows the progress"],
    ["$0 verify start --broker 2 --wait", "after the kernel has reported errors of its disk"],
  ],
  async run(args) {
    const brokers = args.broker === undefined ? [] : [nodeIdFrom(args.broker)];
    await withQuire(args, async (quire) => {
      const requested = await quire.admin.startVerification({ brokers });
      const started = requested.filter(({ error }) => error === "");
      for (const { nodeId, error } of requested)
        if (error !== "") printMessage(`Broker ${nodeId} has not started a verification: ${error}`);
      if (started.length < requested.length) process.exitCode = ExitCode.unavailable;
      if (args.wait) await showResult(quire, requested, args.json);
      else if (args.json) printJson({ requested });
      else if (started.length > 0) print(paragraph(startedText(started)));
    });
  },
});

const startedText = (started: readonly RequestedVerification[]): string =>
  `${started.length === 1 ? "Broker" : "Brokers"} ${started.map(({ nodeId }) => nodeId).join(", ")} will now ` +
  "read all stored data, after any cycle that is running. To see the progress: quire verify status";

async function showResult(quire: Quire, requested: readonly RequestedVerification[], json: boolean): Promise<void> {
  await follow<readonly BrokerVerification[], unknown>({
    label: "Verifying",
    advice: ["to see the progress: quire verify status"],
    wait: (options) => quire.admin.waitForVerification(requested, options),
    remainder,
  });
  const nodeIds = requested.map(({ nodeId }) => nodeId);
  const report = await verificationReport(quire, nodeIds);
  if (json) printJson({ requested, ...report });
  else print(verificationText(report));
  const statuses = report.brokers.flatMap(({ verification }) => verification ?? []);
  if (statuses.some(({ last }) => (last?.skippedReplicas ?? 0) > 0)) process.exitCode = ExitCode.unavailable;
  if (statuses.some(({ damagedFiles }) => damagedFiles > 0)) process.exitCode = ExitCode.failed;
}

function remainder(unfinished: readonly BrokerVerification[]): Remainder {
  const cycles = unfinished.flatMap(({ verification }) => verification?.running ?? []);
  const bytes = sumOf(cycles, ({ expectedBytes, readBytes }) => Math.max(0, expectedBytes - readBytes));
  const silent = unfinished.filter(({ verification }) => verification === undefined);
  return {
    text: `${plural(unfinished.length, "broker")}${bytes > 0 ? ` and ${formatBytes(bytes)}` : ""} to go`,
    count: unfinished.length,
    bytes,
    obstacles: silent.map(({ nodeId }) => `broker ${nodeId} does not answer`),
  };
}
