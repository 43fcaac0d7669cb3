import type { ClusterDescription } from "../../client/index.ts";
import { plural } from "../output/print.ts";

type Broker = ClusterDescription["brokers"][number];

/**
 * Returns a description of the next step of an upgrade. Empty if no broker supports a newer feature level than the
 * cluster uses.
 */
export function upgradeAdvice({
  featureLevel,
  brokers,
}: Pick<ClusterDescription, "featureLevel" | "brokers">): string[] {
  const newest = Math.max(featureLevel, ...brokers.map((broker) => broker.featureLevel ?? 0));
  if (newest === featureLevel) return [];
  const unknown = brokers.filter((broker) => broker.featureLevel === undefined);
  const older = brokers.filter((broker) => (broker.featureLevel ?? newest) < newest);
  const upgraded = brokers.length - unknown.length - older.length;
  const title = `Upgrade to feature level ${newest}: supported by ${upgraded} of ${plural(brokers.length, "broker")}.`;
  if (upgraded === brokers.length) {
    return [
      title,
      "Last step: quire cluster upgrade. Until then, each broker can return to its earlier release; " +
        "afterwards none can.",
    ];
  }
  return [
    title,
    ...(older.length > 0 ? [`Next step: restart ${named(older)} with the new release, one at a time.`] : []),
    ...(unknown.length > 0 ? [`Not connected, so its level is unknown: ${named(unknown)}.`] : []),
  ];
}

const named = (brokers: readonly Broker[]): string =>
  `${brokers.length === 1 ? "broker" : "brokers"} ${brokers.map(({ nodeId }) => nodeId).join(", ")}`;
