import { FEATURE_LEVEL_MIN } from "../../../base/feature-level.ts";
import type { FormationPeers, ProbeAnswer } from "./formation-types.ts";

/** Returns why this broker cannot work with the one that has answered, with the remedy. Undefined if it can. */
export const whyTooOld = ({ broker, featureLevel }: ProbeAnswer): string | undefined =>
  featureLevel < FEATURE_LEVEL_MIN ? tooOldToLink(broker.nodeId, featureLevel) : undefined;

export const tooOldToLink = (nodeId: number, featureLevel: number): string =>
  `broker ${nodeId} runs a release that supports only feature level ${featureLevel}, and newer brokers need ` +
  `${FEATURE_LEVEL_MIN}; stop all brokers of that release, install the newer one, and start them`;

/** Asks the brokers at these addresses, and returns `whyTooOld` of the first one that belongs to the cluster. */
export async function findOlderBroker(
  addresses: readonly string[],
  { clusterId, network }: { readonly clusterId: string; readonly network: Pick<FormationPeers, "probe"> },
): Promise<string | undefined> {
  const answers = await Promise.all(addresses.map((address) => network.probe(address).catch(() => undefined)));
  return answers.map((answer) => (answer?.clusterId === clusterId ? whyTooOld(answer) : undefined)).find(Boolean);
}
