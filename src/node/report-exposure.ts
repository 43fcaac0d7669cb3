import type { Logger, Metrics } from "../base/ports.js";
import { exposureOf } from "../server/config/exposure.js";
import type { Config } from "../server/config/settings.js";

/** Says in the log and in the metrics if this broker is open to its network. */
export function reportExposure(
  config: Config,
  { logger, metrics }: { readonly logger: Logger; readonly metrics: Metrics },
): void {
  const { addresses, lacksTls, lacksLogins } = exposureOf(config);
  metrics.gauge("quire_insecure", (report) => {
    report(lacksTls ? 1 : 0, { missing: "tls" });
    report(lacksLogins ? 1 : 0, { missing: "logins" });
  });
  const warn = (missing: string, settings: string): void =>
    logger.warn(
      { addresses: addresses.join(", ") },
      `this broker listens beyond loopback and does not require ${missing}; ` +
        `change to ${settings}, in the steps of docs/operate/security.md`,
    );
  if (lacksTls) warn("TLS", "tls.mode require with a certificate");
  if (lacksLogins) warn("logins", "auth.mode required");
}
