import { type Logger, noOpMetrics, silentLogger } from "../../base/ports.ts";
import { systemPorts } from "../../node/broker-ports.ts";
import { type BrokerTransport, openBrokerTransport } from "../../node/broker-transport.ts";
import type { Config } from "../../server/config/settings.ts";

export interface DoctorTransport extends BrokerTransport {
  /**
   * Returns why a TLS handshake with this address has failed. gRPC does not report the reason, but the broker's
   * transport logs it.
   */
  tlsFailureAt(address: string): string | undefined;
}

/**
 * Connects to other brokers with the certificate of this one.
 *
 * @throws QuireError INVALID_SETTING if the files of TLS cannot be used
 */
export async function openTransport(config: Config): Promise<DoctorTransport> {
  const lines: Readonly<Record<string, unknown>>[] = [];
  const logger: Logger = { ...silentLogger, warn: (fields) => lines.push({ ...fields }), child: () => logger };
  const transport = await openBrokerTransport({ config, ports: systemPorts, logger, metrics: noOpMetrics });
  const tlsFailureAt = (address: string): string | undefined =>
    lines.find((fields) => fields["address"] === address)?.["why"] as string | undefined;
  return { ...transport, tlsFailureAt };
}
