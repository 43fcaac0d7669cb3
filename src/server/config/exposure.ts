/** Finds out whether the settings leave a broker open to its network. */
import { hostOf, isLoopbackHost } from "../../base/address.ts";
import { listeningAddresses } from "./listening-addresses.ts";
import type { Config } from "./settings.ts";

export interface Exposure {
  /** The addresses beyond loopback on which the broker listens. */
  readonly addresses: readonly string[];
  /** Whether the broker listens beyond loopback, and accepts connections without TLS. */
  readonly lacksTls: boolean;
  /** Whether the broker listens beyond loopback, and serves callers without credentials. */
  readonly lacksLogins: boolean;
}

/** A listener's own `off` or `anonymous` does not count, because it is deliberate. `security.required` refuses it. */
export function exposureOf(config: Config): Exposure {
  const { tls, auth } = config;
  const addresses = listeningAddresses(config).flatMap(([, address]) =>
    isLoopbackHost(hostOf(address)) ? [] : [address],
  );
  const isReachable = addresses.length > 0;
  return {
    addresses,
    lacksTls: isReachable && (tls.certFile === "" || tls.mode !== "require"),
    lacksLogins: isReachable && auth.mode !== "required",
  };
}
