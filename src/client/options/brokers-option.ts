import { isTlsUrl, parseBrokerAddress, splitAddresses } from "../../base/broker-address.js";
import { refuse } from "./option-checks.js";
import type { SecurityOptions } from "./security-options.js";

const BROKERS_MAX = 100;

/**
 * Returns the addresses as `host:port`, and the option `tls` if a URL implies it.
 *
 * @throws QuireError INVALID_SETTING
 */
export function resolveBrokers(
  given: unknown,
  tls: SecurityOptions["tls"],
): { readonly brokers: readonly string[]; readonly tls?: true } {
  const texts: unknown[] = [given].flat();
  const words = texts.every((text) => typeof text === "string") ? texts.flatMap(splitAddresses) : [];
  if (words.length === 0 || words.length > BROKERS_MAX)
    refuse("brokers", `brokers must be 1 to ${BROKERS_MAX} addresses in the form host:port`);
  // This check comes first, because the others quote the address.
  if (words.some((word) => word.includes("@")))
    refuse("brokers", "a broker address is host:port, without credentials; use the options user and password");
  const addresses = words
    .map(parseBrokerAddress)
    .map((parsed) => ("address" in parsed ? parsed.address : refuse("brokers", parsed.problem)));
  const tlsUrl = words.find(isTlsUrl);
  if (tlsUrl !== undefined && tls === false)
    refuse("tls", `broker address ${tlsUrl} asks for TLS, which is turned off; set tls, or give host:port`);
  return { brokers: [...new Set(addresses)], ...(tlsUrl !== undefined && !tls && { tls: true }) };
}
