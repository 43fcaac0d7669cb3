import type { Clock, Logger } from "../base/ports.ts";
import { securityNames } from "../base/settings/listener-security.ts";
import { listenersOn } from "../server/config/listeners.ts";
import type { Config } from "../server/config/settings.ts";
import { CertificateFiles } from "../wire/tls/certificate-files.ts";
import { limitFailureLog } from "../wire/tls/failure-log.ts";
import type { PortTls } from "../wire/tls/tls-gate.ts";
import type { BrokerTransport } from "./broker-transport.ts";

/**
 * Adds the TLS of the listeners that have their own settings for it.
 *
 * @throws QuireError INVALID_SETTING if the files of a listener cannot be used
 */
export async function withListenerTls(
  transport: BrokerTransport,
  { config, clock, logger }: { readonly config: Config; readonly clock: Clock; readonly logger: Logger },
): Promise<BrokerTransport> {
  const byName = new Map<string, PortTls | undefined>();
  const sources: CertificateFiles[] = [];
  const closeSources = (): void => {
    for (const source of sources) source.close();
  };
  for (const { protocol, name, security } of listenersOn(config)) {
    if (security === undefined) continue;
    const { tls, certFile, keyFile } = security;
    if (certFile === "") {
      const shared = tls === "off" ? undefined : transport.clientTls?.(name);
      byName.set(name, shared && tls === "require" ? { ...shared, acceptsPlaintext: false } : shared);
      continue;
    }
    const files = { ...config.tls, certFile, keyFile, ofListener: securityNames(`${protocol}.${name}`) };
    const source = await CertificateFiles.open({ files, nodeId: config.nodeId, clock, logger }).catch(
      (thrown: unknown) => {
        closeSources();
        throw thrown;
      },
    );
    sources.push(source);
    const onFailure = limitFailureLog(clock, (fields) =>
      logger.info({ port: name, ...fields }, "refused a connection on the port for clients"),
    );
    byName.set(name, { source, clock, acceptsPlaintext: false, audience: "clients", onFailure });
  }
  if (byName.size === 0) return transport;
  return {
    ...transport,
    clientTls: (name) => (byName.has(name) ? byName.get(name) : transport.clientTls?.(name)),
    certificateExpiries: () => [...transport.certificateExpiries(), ...sources.flatMap(({ expiries }) => expiries)],
    close() {
      closeSources();
      transport.close();
    },
  };
}
