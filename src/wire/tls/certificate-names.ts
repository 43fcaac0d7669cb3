/** How a certificate names a broker. */
import { limits } from "../../base/limits.js";

export const BROKER_URI_PREFIX = "urn:quire:broker:";

/**
 * Returns what follows the prefix in each broker URI of a certificate.
 *
 * @param altNames the alternative names as Node lists them. Node escapes commas within a name, so no name can pass for
 *   two
 */
function brokerNames(altNames: string | undefined): string[] {
  const prefix = `URI:${BROKER_URI_PREFIX}`;
  return (altNames ?? "").split(", ").flatMap((name) => (name.startsWith(prefix) ? [name.slice(prefix.length)] : []));
}

export const hasBrokerUri = (altNames: string | undefined): boolean => brokerNames(altNames).length > 0;

/** Returns the node id of a broker's certificate. Undefined unless the certificate names exactly one broker. */
export function nodeIdIn(altNames: string | undefined): number | undefined {
  const [name = "", ...others] = brokerNames(altNames);
  return others.length === 0 && /^[1-9]\d{0,8}$/.test(name) ? Number(name) : undefined;
}

/** Whether a certificate is valid for a node id: its own, or one that the setting `processes` derives from it. */
export function certifies({ certified, claimed }: { readonly certified: number; readonly claimed: number }): boolean {
  const isOnMachine =
    claimed % limits.nodeIdStep === certified && claimed < limits.processesPerMachine * limits.nodeIdStep;
  return claimed === certified || isOnMachine;
}
