/** The console of `quire dev`, which can kill, pause and start the brokers. */

import { systemClock } from "../../base/system-ports.ts";
import { delay } from "../../base/waiting.ts";
import type { PlaygroundAction } from "../../console/playground.ts";
import { startConsoleServer } from "../../console/server/console-server.ts";
import { consolePorts } from "../../server/config/ports-of.ts";
import { createLogger } from "../../server/observe/logger.ts";
import type { BrokerProcess } from "../../tools/local-cluster/broker-process.ts";
import type { LocalCluster } from "../../tools/local-cluster/local-cluster.ts";
import { registryAddress } from "../../tools/registry/fetch-schema.ts";
import { printMessage } from "../output/print.ts";
import { LocalPlayground } from "./local-playground.ts";

export interface DevConsole {
  /** The address for a browser, such as `http://127.0.0.1:9600`. */
  readonly url: string;
  close(): Promise<void>;
}

const CLOSE_MS_MAX = 2_000;

const REGISTRY_VARIABLE = "QUIRE_HTTP_SCHEMA_REGISTRY";

/**
 * Serves the console in this process, so that it survives the loss of any broker. Its port is the one below those on
 * which the brokers serve theirs, or any free port if that one is not available.
 */
export async function startDevConsole(cluster: LocalCluster): Promise<DevConsole> {
  const [first = ""] = cluster.httpAddresses;
  const port = Number(first.slice(first.lastIndexOf(":") + 1)) - 1;
  const url = process.env[REGISTRY_VARIABLE];
  const options = {
    hosts: [],
    readOnly: false,
    v1: { origins: [] },
    registry: url ? registryAddress(url, REGISTRY_VARIABLE) : undefined,
    ports: consolePorts({ client: cluster.addresses[0] ?? "off", http: first }),
    brokers: async () => cluster.addresses,
    playground: new LocalPlayground(cluster.brokers, reportChange),
    logger: createLogger({ level: "warn", format: "pretty", output: process.stderr }),
  };
  const server = await startConsoleServer({ ...options, listen: `127.0.0.1:${port}` }).catch(() =>
    startConsoleServer({ ...options, listen: "127.0.0.1:0" }),
  );
  return {
    url: `http://${server.address}`,
    // Requests of the console may wait for brokers that are down.
    close: () => Promise.race([server.close(), delay(systemClock, CLOSE_MS_MAX)]),
  };
}

const CHANGES: Readonly<Record<PlaygroundAction, string>> = {
  kill: "was killed in the console, which can also start it again",
  pause: "is paused. The console can resume it",
  resume: "continues",
  start: "is running again",
};

const reportChange = ({ nodeId }: BrokerProcess, action: PlaygroundAction): void =>
  printMessage(`Broker ${nodeId} ${CHANGES[action]}.`);
