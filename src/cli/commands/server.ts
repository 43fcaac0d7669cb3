import { QuireError } from "../../base/errors.ts";
import type { Logger } from "../../base/ports.ts";
import { holdProcess, systemClock } from "../../base/system-ports.ts";
import { storeProcesses } from "../../node/auto-processes.ts";
import type { RunningBroker } from "../../node/broker.ts";
import { command } from "../command-line/command.ts";
import { ExitCode } from "../command-line/exit-codes.ts";
import { optimizeEarly } from "../command-line/optimize-early.ts";
import { onStopSignal, surviveClosedOutput } from "../command-line/signals.ts";
import { checkMachine } from "../machine/check-machine.ts";
import { fitHeap, restartWithHeapFlags } from "../machine/fit-heap.ts";
import { reportServing, supervisorPorts, tellParent } from "../machine/supervisor-ports.ts";
import {
  brokerSettingOptions,
  resolveBrokerSettings,
  settingsFileName,
  settingsFileOption,
} from "../options/broker-settings.ts";

/** The time that a closed broker has to write its last output. */
const EXIT_DELAY_MS = 1_000;

export const serverCommand = command({
  usage: "server",
  summary: "Run one broker, or several that share this machine",
  options: {
    ...settingsFileOption,
    ...brokerSettingOptions,
    // A supervisor passes it to its brokers. Another parent would not answer their messages.
    supervised: { type: "boolean", hidden: true },
    // `quire dev` passes it. A copy of its folder has its own store, so the broker does not look for copies.
    "store-in-folder": { type: "boolean", hidden: true },
  },
  examples: [
    ["$0 server", "a cluster of one broker at 127.0.0.1:9701"],
    ["$0 server --config quire.yaml", "with the settings of a file"],
    ["$0 server --config quire.yaml --processes auto", "one broker for every two cores"],
    [
      "$0 server --node-id 1 --peers 1@a:9801,2@b:9801,3@c:9801 --listen a:9701 --peer-listen a:9801",
      "the first of three brokers",
    ],
  ],
  async run(args) {
    surviveClosedOutput();
    optimizeEarly();
    try {
      await serve(args);
    } finally {
      // An open channel to the parent would keep this process running, even if the broker did not start.
      if (process.connected) process.disconnect?.();
      // So would an attempt to connect to an address that has vanished, such as that of a replaced container: gRPC does
      // not cancel it, and it lasts minutes.
      systemClock.after(EXIT_DELAY_MS, () => process.exit());
    }
  },
});

/**
 * Runs a broker, or all brokers of this machine, until a stop is requested.
 *
 * @throws QuireError if the broker cannot start or cannot continue
 */
async function serve(args: Parameters<typeof resolveBrokerSettings>[0]): Promise<void> {
  const resolved = await resolveBrokerSettings(args, process.env);
  const { config } = resolved;
  const isOneOfSeveral = args["only"] !== undefined;
  const isSupervised = args["supervised"] === true;
  const isSupervisor = config.processes > 1 && !isOneOfSeveral;
  if (!isSupervisor) restartWithHeapFlags(config, settingsFileName(args, process.env));
  const { createLogger } = await import("../../server/observe/logger.ts");
  if (!isOneOfSeveral) {
    checkMachine(config);
    await storeProcesses(config);
  }
  const logger = isOneOfSeveral ? createLogger(config.log).child({ broker: config.nodeId }) : createLogger(config.log);
  exitOnBugs((error) => logger.error({ error }, "bug: the broker stops, because its state in memory may be wrong"));
  const stop = stopRequest();
  if (isSupervisor) return await (await import("../machine/run-machine.ts")).runMachine(config, stop.requested, logger);
  fitHeap(config, logger);
  const { startServerConsole } = await import("../local/server-console.ts");
  // The thread of the console starts while this one loads the broker's program.
  const [server, { startBroker }, { systemPorts }] = await Promise.all([
    startServerConsole(resolved, logger),
    import("../../node/broker.ts"),
    import("../../node/broker-ports.ts"),
  ]);
  // A broker that waits for its upgrade, or reopens its data folder, has no socket that keeps this process running.
  const release = holdProcess();
  try {
    const ports = {
      ...systemPorts,
      ...(isSupervised && supervisorPorts()),
      ...(args["store-in-folder"] === true && { folderMark: undefined }),
    };
    const options = { logger, ports, metrics: server.metrics, httpAddress: server.address, signal: stop.signal };
    const broker = await startBroker(config, options).catch((thrown: unknown) => {
      // It is not an error if the broker was stopped while it started.
      if (stop.signal.aborted) return undefined;
      if (!isRemoval(thrown)) throw thrown;
      reportRemoval(thrown, logger);
      return undefined;
    });
    if (broker === undefined) return;
    server.attach(broker);
    if (isSupervised && config.sharePorts) reportServing(broker);
    await runUntilStopped(broker, stop.requested, logger);
  } finally {
    release();
    await server.stop();
  }
}

/** @throws Error if the broker cannot continue */
async function runUntilStopped(
  broker: RunningBroker,
  stopRequested: Promise<undefined>,
  logger: Logger,
): Promise<void> {
  tellParent({ kind: "ready" });
  const failure = await Promise.race([broker.failed, stopRequested]);
  if (failure === undefined) logger.info({}, "stopping");
  else if (isRemoval(failure)) reportRemoval(failure, logger);
  else logger.error({ error: failure }, "the broker cannot continue");
  await broker.stop();
  logger.info({}, "stopped");
  if (failure !== undefined && !isRemoval(failure)) throw failure;
}

/** A removal is no failure: a supervisor that restarts failed processes must leave this broker off. */
const isRemoval = (thrown: unknown): thrown is QuireError =>
  thrown instanceof QuireError && thrown.reason === "BROKER_REMOVED";

function reportRemoval({ message }: QuireError, logger: Logger): void {
  tellParent({ kind: "removed" });
  logger.warn({ why: message }, "this broker was removed from the cluster, and stops");
}

/**
 * Returns an `AbortSignal` and a promise. When the broker must stop, the `AbortSignal` is aborted and the promise
 * resolves. This happens at the first stop signal, such as SIGTERM, and when the channel to a parent process closes. A
 * second stop signal ends this process immediately.
 */
function stopRequest(): { readonly signal: AbortSignal; readonly requested: Promise<undefined> } {
  const controller = new AbortController();
  const { signal } = controller;
  const requested = new Promise<undefined>((resolve) => signal.addEventListener("abort", () => resolve(undefined)));
  onStopSignal(() => controller.abort());
  process.once("disconnect", () => controller.abort());
  // The parent may have ended while this process was loading its program. Without a channel, `connected` is undefined.
  if (process.connected === false) controller.abort();
  return { signal, requested };
}

/**
 * Ends this process after a broken invariant or an unhandled error, because its state in memory may be wrong. A restart
 * restores the state from the log.
 */
function exitOnBugs(report: (error: unknown) => void): void {
  const exit = (error: unknown): void => {
    report(error);
    process.exit(ExitCode.bug);
  };
  process.on("uncaughtException", exit);
  process.on("unhandledRejection", exit);
}
