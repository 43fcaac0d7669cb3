import { resolve } from "node:path";
import { type AddressByProtocol, addressFields } from "../../base/cluster/listener-addresses.ts";
import type { NamedListener } from "../../base/settings/protocol-settings.ts";
import { systemClock } from "../../base/system-ports.ts";
import { listeners } from "../../node/settings.ts";
import { clientsOf } from "../../server/config/listeners.ts";
import type { BrokerProcess } from "../../tools/local-cluster/broker-process.ts";
import { LocalCluster } from "../../tools/local-cluster/local-cluster.ts";
import { checkPortBase, PORT_BASE } from "../../tools/local-cluster/port-base.ts";
import { readProfile } from "../access/profile.ts";
import { command } from "../command-line/command.ts";
import { onStopSignal, surviveClosedOutput } from "../command-line/signals.ts";
import { type DevConsole, startDevConsole } from "../local/dev-console.ts";
import { avoidTakenPorts, devListeners, managementOptions, servedListeners } from "../local/dev-listeners.ts";
import { prepareDevTiers, tiersHint } from "../local/dev-tiers.ts";
import { warningText } from "../local/warning-text.ts";
import { listenerOptions } from "../options/listener-options.ts";
import { plural, print, printJson, printMessage, table } from "../output/print.ts";
import { untilClusterComplete } from "../status/until-complete.ts";

const BROKERS = 3;
const FORM_TIMEOUT_MS = 30_000;

export const devCommand = command({
  usage: "dev",
  summary: "Run a cluster of three brokers on this machine, with a console in the browser",
  options: {
    data: {
      type: "string",
      requiresArg: true,
      default: ".quire",
      describe: "Folder for data and logs, which are kept between runs",
    },
    "port-base": {
      type: "number",
      requiresArg: true,
      default: PORT_BASE,
      describe: "First of three ports for clients; the ports for brokers are 100 higher, and those for HTTP 100 lower",
    },
    ...listenerOptions({
      usual: (port) => `on ports ${port} to ${port + BROKERS - 1}`,
      other: "First of three other ports",
    }),
    ...managementOptions,
    tiered: {
      type: "boolean",
      default: false,
      describe: "Move the older records of new topics to a folder that stands in for S3",
    },
    apply: {
      type: "string",
      requiresArg: true,
      describe: "File in the format of quire export, which is applied before the cluster is reported as ready",
    },
    json: {
      type: "boolean",
      default: false,
      describe: "Print the addresses as JSON when the cluster is ready, for programs",
    },
    verbose: {
      type: "boolean",
      default: false,
      describe: "Show the whole log of each broker, not only warnings and errors",
    },
  },
  examples: [
    ["$0 dev", "three brokers with their data in ./.quire"],
    ...listeners.map(
      (row) =>
        [
          `$0 dev --${row.name}`,
          `the same, for ${clientsOf(row)} too${row.dev === undefined ? "" : `; ${row.dev.effect}`}`,
        ] as const,
    ),
    ["$0 dev --tiered", "the same, with tiered storage in ./.quire/store"],
    ["$0 dev --apply cluster.yaml", "the same, with the topics and other definitions of this file"],
    ["$0 dev --data /tmp/try --port-base 19701", "another cluster at the same time"],
  ],
  async run(args) {
    surviveClosedOutput();
    const portBase = checkPortBase(args["port-base"]);
    const served = servedListeners(args);
    const folder = resolve(args.data);
    const applyFile = args.apply === undefined ? undefined : (await import("../local/dev-file.ts")).devFile(args.apply);
    const startMs = systemClock.monotonicMs();
    const stop = stopRequest();
    // Without --brokers, the suggested commands would then change another cluster.
    const hasOtherDefault =
      "QUIRE_BROKERS" in process.env ||
      (await readProfile(undefined).then(
        ({ settings }) => settings !== undefined,
        () => true,
      ));
    printMessage(`Starting ${BROKERS} brokers …`);
    const tiers = prepareDevTiers(folder, args.tiered, process.env);
    const listening = devListeners(served, process.env, args);
    const { listenerPortBases, warnings } = await avoidTakenPorts(listening.listenerPortBases, {
      args,
      portBase,
      brokers: BROKERS,
    });
    for (const warning of warnings) printMessage(warning);
    let devConsole: DevConsole | undefined;
    const cluster = await LocalCluster.start({
      folder,
      brokers: BROKERS,
      portBase,
      http: true,
      listenerPortBases,
      flags: [...listening.flags, ...tiers.flags, "--http-api", "on"],
      onLine: (nodeId, line) => {
        const text = args.verbose ? line : warningText(line);
        if (text !== undefined) printMessage(`broker ${nodeId}: ${text}`);
      },
      onDeath: (broker, how, others) => reportDeath({ broker, how, others, consoleUrl: devConsole?.url }),
    }).catch((thrown: unknown) => {
      // The Ctrl-C of a terminal also reaches the brokers. A broker that is stopped while it starts reports that it did
      // not start, which is not an error here.
      if (stop.signal.aborted) return undefined;
      throw thrown;
    });
    if (cluster === undefined) return printMessage("Stopped before the cluster had started.");
    try {
      await Promise.race([
        untilClusterComplete(cluster.addresses, { brokers: BROKERS, timeoutMs: FORM_TIMEOUT_MS, signal: stop.signal }),
        stop.requested,
      ]);
      if (!stop.signal.aborted) await Promise.race([applyFile?.(cluster.addresses, stop.signal), stop.requested]);
      if (stop.signal.aborted) return;
      devConsole = await startDevConsole(cluster);
      const report = args.json
        ? printReady
        : (ready: Ready): void => reportReady(ready, hasOtherDefault, args.tiered ? tiers.store : undefined);
      report({ cluster, served, folder, tookMs: systemClock.monotonicMs() - startMs, consoleUrl: devConsole.url });
      // The console can start the brokers again, even after all of them have ended.
      await stop.requested;
    } finally {
      printMessage("Stopping …");
      await devConsole?.close();
      const isClean = await cluster.stop();
      printMessage(
        `Stopped. The data stays in ${folder}.${isClean ? "" : " A broker did not stop in time and was killed."}`,
      );
    }
  },
});

/**
 * Returns an `AbortSignal` and a promise. At the first stop signal, such as Ctrl-C, the `AbortSignal` is aborted and
 * the promise resolves. A second stop signal ends this process immediately, and the brokers end with it.
 */
function stopRequest(): { readonly signal: AbortSignal; readonly requested: Promise<void> } {
  const controller = new AbortController();
  const requested = new Promise<void>((done) => {
    onStopSignal(() => {
      // This comes before the abort, so that `requested` wins a race against an aborted operation.
      done();
      controller.abort();
    });
  });
  return { signal: controller.signal, requested };
}

interface Ready {
  readonly cluster: LocalCluster;
  readonly served: readonly NamedListener[];
  readonly folder: string;
  readonly tookMs: number;
  readonly consoleUrl: string;
}

const byName = (served: readonly NamedListener[], byOption: AddressByProtocol): AddressByProtocol =>
  Object.fromEntries(
    Object.entries(byOption).map(([key, address]) => [
      served.find(({ option }) => option === key)?.name ?? key,
      address,
    ]),
  );

/** Scripts depend on the names of the fields. */
const printReady = ({ cluster, served, folder, consoleUrl }: Ready): void =>
  printJson({
    consoleUrl,
    folder,
    brokers: cluster.brokers.map(({ nodeId, address, pid }) => ({
      nodeId,
      address,
      ...addressFields(byName(served, cluster.listenersOf(nodeId))),
      pid,
    })),
  });

function reportReady(
  { cluster, served, folder, tookMs, consoleUrl }: Ready,
  hasOtherDefault: boolean,
  store: string | undefined,
): void {
  const [address = ""] = cluster.addresses;
  const flag = address.endsWith(`:${PORT_BASE}`) && !hasOtherDefault ? "" : ` --brokers ${address}`;
  print(
    `Quire is running: ${plural(cluster.brokers.length, "broker")}, ready after ${(tookMs / 1000).toFixed(1)} s.\n`,
  );
  print(`Open ${consoleUrl} to see what the cluster does, and to kill brokers while the others go on.\n`);
  print(`Or try this in another terminal, with npx before quire unless it is installed globally:

  quire topic create numbers --partitions 6${flag}
  seq 10 | quire produce numbers${flag}
  quire consume numbers --count 10${flag}
  quire top${flag}
`);
  if (store !== undefined) print(tiersHint(store, flag));
  for (const listener of served)
    print(`${clientsOf(listener)} connect with ${listener.connectWith(cluster.listenerAddresses(listener.option))}\n`);
  for (const { name, fullTitle, path } of served.flatMap(({ management }) => management ?? [])) {
    const urls = cluster.listenerAddresses(name).map((each) => `http://${each}${path}`);
    if (urls.length > 0) print(`${fullTitle} is at ${urls.join(" ")}\n`);
  }
  print(
    table(
      ["BROKER", "CLIENTS", ...served.map(({ name }) => name.toUpperCase()), "PROCESS"],
      cluster.brokers.map(({ nodeId, address, pid }) => [
        nodeId,
        address,
        ...served.map(({ option }) => cluster.listenersOf(nodeId)[option] ?? ""),
        pid,
      ]),
    ),
  );
  print(`\nData and logs: ${folder}\nCtrl-C stops the cluster.`);
}

interface Death {
  readonly broker: BrokerProcess;
  readonly how: string;
  readonly others: readonly BrokerProcess[];
  readonly consoleUrl: string | undefined;
}

function reportDeath({ broker, how, others, consoleUrl }: Death): void {
  const left = others.filter((other) => other.isRunning).length;
  printMessage(
    `Broker ${broker.nodeId} ended unexpectedly (${how}). ` +
      `Still running: ${left === 0 ? "none" : plural(left, "broker")}. Its log: ${broker.logFile}`,
  );
  if (consoleUrl !== undefined) printMessage(`To start it again, open ${consoleUrl}`);
  else if (left > 0) printMessage(`To start it again, in another terminal: ${broker.commandLine}`);
}
