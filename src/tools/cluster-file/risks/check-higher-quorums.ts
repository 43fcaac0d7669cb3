import { QuireError } from "../../../base/errors.ts";
import type { Quire, TopicDescription } from "../../../client/index.ts";

/**
 * Refuses to raise W or R above the connected replicas of a partition. The partition would lose its leader, and without
 * a leader neither a lower quorum nor a move takes effect. The brokers themselves accept such a change.
 *
 * @throws QuireError NOT_ENOUGH_BROKERS
 */
export async function checkHigherQuorums(
  quire: Quire,
  topic: TopicDescription,
  { writeQuorum = 0, readQuorum = 0 }: Partial<Pick<TopicDescription, "writeQuorum" | "readQuorum">>,
): Promise<void> {
  const needed = Math.max(
    writeQuorum > topic.writeQuorum ? writeQuorum : 0,
    readQuorum > topic.readQuorum ? readQuorum : 0,
  );
  // The brokers explain a quorum above N.
  if (needed === 0 || needed > topic.replicas) return;
  const { brokers } = await quire.cluster();
  for (const { partition, replicas } of topic.partitionStates) {
    const down = brokers.filter(({ nodeId, alive }) => !alive && replicas.includes(nodeId));
    if (down[0] === undefined || replicas.length - down.length >= needed) continue;
    throw new QuireError(
      "NOT_ENOUGH_BROKERS",
      `a quorum of ${needed} would stop ${topic.name}/${partition}, ` +
        `because broker ${down[0].nodeId} is not connected; start or replace that broker first`,
    );
  }
}
