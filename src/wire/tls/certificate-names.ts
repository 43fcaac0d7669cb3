/** How a certificate names a broker. */
import { limits } from "../../base/limits.ts";

export const BROKER_URI_PREFIX = "urn:quire:broker:";
/** With the same node id, this further URI extends a certificate to the brokers that `processes` derives from it. */
export const MACHINE_URI_PREFIX = "urn:quire:machine:";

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

/** Returns the node ids for which a certificate is valid, its own first. Empty unless it names exactly one broker. */
export function nodeIdsIn(altNames: string | undefined): number[] {
  const nodeId = nodeIdIn(altNames);
  if (nodeId === undefined) return [];
  const namesMachine = (altNames ?? "").split(", ").includes(`URI:${MACHINE_URI_PREFIX}${nodeId}`);
  if (!namesMachine || nodeId >= limits.nodeIdStep) return [nodeId];
  return Array.from({ length: limits.processesPerMachine }, (_, place) => nodeId + place * limits.nodeIdStep);
}
