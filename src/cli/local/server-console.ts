/** The console, metrics and probes of `quire server`. */

import { readFile } from "node:fs/promises";
import { hostOf, portOf } from "../../base/address.ts";
import { QuireError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { type Logger, type Metrics, noOpMetrics, silentLogger } from "../../base/ports.ts";
import { systemClock } from "../../base/system-ports.ts";
import type { ConsoleSecurity } from "../../console/console-security.ts";
import { BrokerConsole, CannotListenError } from "../../console/server/broker-console.ts";
import type { MachineBroker } from "../../console/server/machine-probes.ts";
import { installedMetrics } from "../../installed/metrics.ts";
import type { RunningBroker } from "../../node/broker.ts";
import { httpPortTakenBy } from "../../server/config/contradictions.ts";
import { machineBrokers } from "../../server/config/machine-brokers.ts";
import { balancersOf, portsOf } from "../../server/config/ports-of.ts";
import type { Config, Resolved } from "../../server/config/settings.ts";
import { BrokerMetrics } from "../../server/observe/broker-metrics.ts";
import { measureRuntime } from "../../server/observe/runtime-metrics.ts";
import { type RegistryAddress, registryAddress } from "../../tools/registry/fetch-schema.ts";
import { CertificateFiles } from "../../wire/tls/certificate-files.ts";
import { version } from "../command-line/version.ts";

export interface ServerConsole {
  /** The address at which browsers reach the console (`host:port`). Empty if this broker serves no HTTP. */
  readonly address: string;
  /** Receives the metrics of the broker. */
  readonly metrics: Metrics;
  /** Must be called when the broker has started. */
  attach(broker: RunningBroker): void;
  stop(): Promise<void>;
}

const STARTING =
  "the broker starts: it reads its data, or waits for the other founders or for an upgrade; its log says which";

const none: ServerConsole = { address: "", metrics: noOpMetrics, attach() {}, async stop() {} };

/**
 * Serves HTTP for a broker that is about to start. If the default address is not available, the broker runs without
 * HTTP: several brokers can run on one machine, and settings that worked before there was HTTP still work.
 *
 * @throws QuireError INVALID_SETTING if the user has set `http.listen` and the address is not available, or if the
 *   files of TLS cannot be used
 */
export async function startServerConsole({ config, origins }: Resolved, logger: Logger): Promise<ServerConsole> {
  const { listen, hosts, readOnly } = config.http;
  if (listen === "off") return none;
  const isDefault = origins["http.listen"] === "default";
  const takenBy = httpPortTakenBy(config);
  if (takenBy !== undefined) return withoutHttp(logger, listen, `it is the port of ${takenBy}`);
  const hasV1 = config.http.api === "on" || (config.http.api === "auto" && config.auth.mode === "required");
  const registry = await registryOf(config.http);
  // The console starts before the broker, so it follows the files itself. The broker logs their changes and problems.
  const files = { files: config.tls, nodeId: config.nodeId, clock: systemClock, logger: silentLogger };
  const certificates = config.tls.certFile === "" ? undefined : await CertificateFiles.open(files);
  const metrics = new BrokerMetrics({ clock: systemClock, table: installedMetrics });
  const runtime = measureRuntime();
  let broker: RunningBroker | undefined;
  const state = () => ({
    notReady: broker === undefined ? STARTING : broker.notReady,
    notLive: broker?.notLive,
    address: broker?.address ?? "",
    nodeId: broker?.nodeId,
  });
  try {
    const server = await BrokerConsole.start({
      listen,
      hosts: [...hosts, hostOf(config.advertise || config.listen)],
      readOnly,
      v1: hasV1 ? { origins: config.http.origins } : undefined,
      registry,
      ports: portsOf(config),
      others: furtherBrokersOf(config),
      balancers: balancersOf(config, "http"),
      security: securityOf(config),
      tls: certificates && { material: certificates.material, acceptsPlaintext: config.tls.mode !== "require" },
      broker: {
        state: async () => state(),
        notCaughtUp: async () => (broker === undefined ? STARTING : broker.notCaughtUp()),
        metrics: async () => [...(await metrics.collect()), ...runtime.collect()],
      },
      clock: systemClock,
      logger: logger.child({ part: "console" }),
      audit: ({ user, address, ...fields }) =>
        broker?.audit({ event: "change", caller: { principal: user || undefined, address }, fields }),
    });
    certificates?.follow((material) => server.renew(material));
    metrics.gauge("quire_build_info", (report) => report(1, { version, node_id: String(config.nodeId) }));
    const address = browserAddressOf(server.address, config);
    logger.info(
      { http: `${certificates === undefined ? "http" : "https"}://${address}`, listen: server.address },
      "serving the console, metrics and probes",
    );
    return {
      address,
      metrics,
      attach(started) {
        broker = started;
      },
      async stop() {
        certificates?.close();
        runtime.close();
        await server.stop();
      },
    };
  } catch (thrown) {
    certificates?.close();
    runtime.close();
    if (!(thrown instanceof CannotListenError)) throw thrown;
    if (isDefault && thrown.code === "EADDRINUSE") return withoutHttp(logger, listen, "another program uses the port");
    if (isDefault) return withoutHttp(logger, listen, `the address is not available (${thrown.message})`);
    throw new QuireError(
      "INVALID_SETTING",
      `cannot listen at ${listen}: ${thrown.message}; choose another address, or off (http.listen)`,
      { cause: thrown },
    );
  }
}

/** Only the first broker of a machine answers for the others, because only its settings describe them. */
function furtherBrokersOf(config: Config): MachineBroker[] {
  if (config.nodeId >= limits.nodeIdStep || portOf(config.http.listen) === 0) return [];
  return machineBrokers(config)
    .slice(1)
    .map(({ nodeId, http, advertise, listen }) => ({
      nodeId,
      listen: http.listen,
      instance: `${hostOf(advertise || listen)}:${portOf(http.listen)}`,
    }));
}

const securityOf = ({ auth, http, jwt, tls }: Config): ConsoleSecurity => ({
  authMode: auth.mode,
  allowPlaintext: auth.allowPlaintext,
  openMetrics: http.openMetrics,
  ...(jwt.clientId !== "" && { openId: jwt }),
  ...(tls.certFile !== "" && { brokerTls: { mode: tls.mode, caFile: tls.caFile } }),
});

function withoutHttp(logger: Logger, listen: string, why: string): ServerConsole {
  logger.warn(
    { listen },
    `the console, metrics and probes are not served, because ${why}; set http.listen to another address, or to off`,
  );
  return none;
}

/**
 * A wildcard address such as 0.0.0.0 has no host that browsers can use. The host at which clients reach the broker
 * replaces it.
 */
export function browserAddressOf(
  listen: string,
  { advertise, listen: forClients }: Pick<Config, "advertise" | "listen">,
): string {
  const host = hostOf(listen);
  return host === "0.0.0.0" || host === "[::]"
    ? `${hostOf(advertise || forClients)}${listen.slice(host.length)}`
    : listen;
}

/** @throws QuireError INVALID_SETTING */
async function registryOf(http: Config["http"]): Promise<RegistryAddress | undefined> {
  const { schemaRegistry, schemaRegistryLoginFile: file } = http;
  if (schemaRegistry === "") return undefined;
  const { url, login } = registryAddress(schemaRegistry, "http.schemaRegistry");
  const refuse = (message: string): never => {
    throw new QuireError("INVALID_SETTING", message);
  };
  if (login !== undefined)
    refuse("http.schemaRegistry has a password, which `quire config` would show; use http.schemaRegistryLoginFile");
  if (file === "") return { url };
  const { fileText } = await import("../../base/text/file-text.ts");
  const text = await readFile(file)
    .then(fileText)
    .catch(({ message }: Error) => refuse(`${file} cannot be read: ${message} (http.schemaRegistryLoginFile)`));
  return { url, login: text.trim() };
}
