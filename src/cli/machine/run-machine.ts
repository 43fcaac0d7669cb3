import { spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { QuireError } from "../../base/errors.ts";
import type { NodeStart } from "../../base/heap/node-start.ts";
import type { Logger } from "../../base/ports.ts";
import { systemClock } from "../../base/system-ports.ts";
import { freeAddress } from "../../node/addresses.ts";
import { newBrokers } from "../../node/new-brokers.ts";
import { sharedListenersOf } from "../../server/config/listeners.ts";
import { machineBrokers } from "../../server/config/machine-brokers.ts";
import type { Config } from "../../server/config/settings.ts";
import { ExitCode } from "../command-line/exit-codes.ts";
import { brokerStart } from "./fit-heap.ts";
import type { ToSupervisor } from "./machine-messages.ts";
import { type Shared, share } from "./share.ts";
import { SharedPorts } from "./shared-ports.ts";
import { type Child, type ChildEvents, Supervisor } from "./supervisor.ts";
import { UseRelay } from "./use-relay.ts";

/**
 * Runs the brokers of this machine as child processes until `stopRequested` resolves.
 *
 * @throws QuireError NOT_READY if none of them can start; INVALID_SETTING if a shared port is not available
 */
export async function runMachine(config: Config, stopRequested: Promise<unknown>, logger: Logger): Promise<void> {
  for (const { settingNames, listen } of sharedListenersOf(config)) await freeAddress(settingNames.listen, listen);
  const shared = { ports: new SharedPorts(logger), uses: new UseRelay(systemClock) };
  const newNodeIds = await newBrokers(config);
  if (newNodeIds.length > 0)
    logger.info({ brokers: newNodeIds }, `these new brokers start when broker ${config.nodeId} serves`);
  // A broker that advises to remove or empty its folder does not know what else is in it.
  const onFolderAdvice = (nodeId: number): void => {
    if (nodeId !== config.nodeId) return;
    logger.warn(
      { broker: nodeId, folder: config.dataFolder },
      "the data of the other brokers is in this broker's folder; if you empty it, keep broker-*",
    );
  };
  const supervisor = new Supervisor({
    nodeIds: machineBrokers(config).map(({ nodeId }) => nodeId),
    newNodeIds,
    start: (nodeId, events) =>
      startChild(nodeId, brokerStart(config), { ...events, onFolderAdvice, shared }, logger.child({ broker: nodeId })),
    onReady() {
      logger.info({ processes: config.processes }, "all brokers of this machine have started");
      if (process.connected) process.send?.({ kind: "ready" });
    },
    clock: systemClock,
    logger,
  });
  void stopRequested.then(() => supervisor.stop());
  const outcome = await supervisor.ended;
  if (outcome === "unstartable")
    throw new QuireError(
      "NOT_READY",
      `none of the ${config.processes} brokers of this machine could start; the log says why`,
    );
  if (outcome === "unclean") process.exitCode = ExitCode.failed;
}

/**
 * Repeats the command of this process for one broker. The broker stops when the channel to this process closes, so it
 * also ends if this process is killed.
 */
function startChild(
  nodeId: number,
  { flags, environment }: NodeStart,
  events: ChildEvents & { readonly onFolderAdvice: (nodeId: number) => void; readonly shared: Shared },
  logger: Logger,
): Child {
  const args = [...flags, ...process.argv.slice(1), "--only", String(nodeId), "--supervised"];
  // A broker writes its log itself, so that its last lines do not depend on this process.
  const child = spawn(process.execPath, args, { stdio: ["ignore", "inherit", "pipe", "ipc"], env: environment });
  logger.info({ pid: child.pid }, "started the process of a broker");
  share(child, events.shared);
  child.on("message", ({ kind }: ToSupervisor) => {
    if (kind === "ready") events.onReady();
    if (kind !== "removed") return;
    events.onFolderAdvice(nodeId);
    events.onRemoved();
  });
  // Standard error has the reason of a failed start, and the last words of Node. Neither names the broker.
  const onLine = (line: string): void => {
    logger.error({}, line.replace(/^quire: /, ""));
    if (/\b(empty|remove)\b.* folder\b/.test(line)) events.onFolderAdvice(nodeId);
  };
  if (child.stderr) createInterface({ input: child.stderr }).on("line", onLine);
  const ended = new Promise<Parameters<ChildEvents["onEnd"]>[0]>((resolve) => {
    child.once("exit", (code, signal) =>
      resolve({ how: signal ?? `exit code ${code}`, isClean: code === ExitCode.ok }),
    );
    child.on("error", ({ message }) => resolve({ how: message, isClean: false }));
  });
  void ended.then(events.onEnd);
  return {
    // A signal could be the second one, which ends a broker immediately: systemd and terminals send theirs to all
    // processes.
    stop: () => void (child.connected && child.disconnect()),
    kill: () => void child.kill("SIGKILL"),
  };
}
