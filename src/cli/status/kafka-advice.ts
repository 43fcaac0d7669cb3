import type { ClusterDescription } from "../../client/index.js";

type Broker = Pick<ClusterDescription["brokers"][number], "nodeId" | "kafkaAddress">;

/** Returns a sentence for each reason why Kafka's clients cannot reach some brokers. Empty if no broker serves them. */
export function kafkaAdvice(brokers: readonly Broker[]): string[] {
  const idsAt = (address: string | undefined): number[] => brokers.filter(({ kafkaAddress }) => kafkaAddress === address).map(({ nodeId }) => nodeId);
  if (idsAt(undefined).length === brokers.length) return [];
  return [...new Set(brokers.map(({ kafkaAddress }) => kafkaAddress))].flatMap((address) => {
    const ids = idsAt(address);
    const named = ids.join(", ");
    if (address === undefined) return [`Kafka's clients cannot reach the partitions that these brokers lead: ${named}. Set kafka.listen on them too.`];
    return ids.length > 1 ? [`Kafka's clients reach only one of the brokers ${named}, which all advertise ${address}. Give each its own kafka.advertise.`] : [];
  });
}
