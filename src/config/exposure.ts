/** Finds out whether the settings leave a broker open to its network. */
import { hostOf, isLoopbackHost } from "../base/address.js";
import type { Config } from "./settings.js";

export interface Exposure {
  /** The addresses beyond loopback on which the broker listens. */
  readonly addresses: readonly string[];
  /** Whether the broker listens beyond loopback, and accepts connections without TLS. */
  readonly lacksTls: boolean;
  /** Whether the broker listens beyond loopback, and serves callers without credentials. */
  readonly lacksLogins: boolean;
}

export function exposureOf({ listen, peerListen, http, kafka, tls, auth }: Config): Exposure {
  const addresses = [listen, peerListen, http.listen, kafka.listen].filter((address) => address !== "off" && !isLoopbackHost(hostOf(address)));
  const isReachable = addresses.length > 0;
  return { addresses, lacksTls: isReachable && (tls.certFile === "" || tls.mode !== "require"), lacksLogins: isReachable && auth.mode !== "required" };
}
