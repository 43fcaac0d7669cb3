import { isWritable } from "../base/cluster/disk-health.ts";
import type { NodeId, ReplicaSetId } from "../base/ids.ts";
import type { Clock } from "../base/ports.ts";
import { machineOf } from "../core/cluster/failure-domains.ts";
import { isFit } from "../core/cluster/is-avoided.ts";
import { leadersByUrgency } from "../core/cluster/leadership-drain.ts";
import type { ClusterView } from "../core/cluster/view.ts";
import type { LocalReplicaManager } from "../core/replica/replica-manager.ts";
import type { Member, Replica } from "../core/replica/replica-ports.ts";
import { awaitView } from "../server/routing/await-view.ts";
import type { BrokerContext } from "./broker-context.ts";

const CONCURRENCY = 32;
/** The time after which no further leadership transfer begins. Elections then replace the remaining leaders. */
const TIMEOUT_MS = 5_000;
/** The longest wait for the elections of the successors. */
const ELECTED_MS_MAX = 1_000;

/**
 * Tries to move every leadership of this broker to another broker before this broker stops. Producers then wait for
 * milliseconds instead of an election timeout.
 */
export async function handOverAll(
  { self, ports, logger }: BrokerContext,
  parts: { readonly view: ClusterView; readonly replicas: LocalReplicaManager },
): Promise<void> {
  const { clock } = ports;
  // The time may not suffice for all. The workers take the last ones first.
  const led = leadersByUrgency(parts.replicas.all());
  const total = led.length;
  if (total === 0) return;
  const giveUpMs = clock.monotonicMs() + TIMEOUT_MS;
  const moved: ReplicaSetId[] = [];
  const workers = Array.from({ length: Math.min(CONCURRENCY, total) }, async () => {
    for (let replica = led.pop(); replica !== undefined && clock.monotonicMs() < giveUpMs; replica = led.pop()) {
      if (await transferToBest(replica, self.nodeId, parts.view)) moved.push(replica.replicaSetId);
    }
  });
  await Promise.all(workers);
  if (moved.length === 0) return;
  await untilLedElsewhere(moved, parts.view, clock);
  logger.info({ moved: moved.length, led: total }, "leaderships moved to other brokers");
}

/**
 * Returns whether the leadership has moved. If not, an election replaces this leader. A successor that turns out to be
 * in doubt ends its transfer at once, and the next one is tried. Any other failure has used up an election timeout
 * already.
 */
export async function transferToBest(leader: Replica, self: NodeId, view: ClusterView): Promise<boolean> {
  for (
    let successor = successorOf(leader, self, view);
    successor !== undefined;
    successor = successorOf(leader, self, view)
  ) {
    if (await leader.transfer(successor.replicaId).catch(() => false)) return true;
    if (leader.progressOf(successor.replicaId)?.isInDoubt !== true) break;
  }
  return false;
}

/**
 * A transfer ends when the successor begins its election. If this broker stopped then, the election would lack its
 * vote, and its clients would have to look for the new leaders through another broker. While it stays, its refusals and
 * its metadata streams name them.
 */
async function untilLedElsewhere(ids: readonly ReplicaSetId[], view: ClusterView, clock: Clock): Promise<void> {
  const areLed = (): boolean => ids.every((id) => (view.leader(id)?.nodeId ?? view.self) !== view.self);
  if (!areLed()) await awaitView({ view, clock }, ELECTED_MS_MAX, new AbortController().signal, areLed);
}

/**
 * Returns the connected voter whose log lacks the fewest entries, because it can take over soonest. A drained or sick
 * broker would hand the leadership over again, so it comes after the other voters that have all committed entries. A
 * broker of the same machine probably stops too, so it is chosen only if no other voter is connected. A replica in
 * doubt, or on a disk that cannot store its vote, is never chosen.
 */
export function successorOf(leader: Replica, self: NodeId, view: ClusterView): Member | undefined {
  const { voters, learners } = leader.configuration;
  // If the broker of a voter also has a learner, the voter was on a disk that has been replaced. Its progress may look
  // normal, but it never answers.
  const connected = voters
    .filter(
      ({ nodeId }) => nodeId !== self && view.isAlive(nodeId) && !learners.some((learner) => learner.nodeId === nodeId),
    )
    .filter(({ nodeId }) => isWritable(view.diskHealthOf(nodeId)))
    .filter(({ replicaId }) => leader.progressOf(replicaId)?.isInDoubt !== true);
  const machineAt = (nodeId: NodeId): string => machineOf(view.broker(nodeId) ?? { nodeId });
  const elsewhere = connected.filter((voter) => machineAt(voter.nodeId) !== machineAt(self));
  const candidates = elsewhere.length > 0 ? elsewhere : connected;
  const matchOf = ({ replicaId }: Member): number => leader.matchOf(replicaId) ?? 0;
  candidates.sort((a, b) => matchOf(b) - matchOf(a));
  const wouldKeep = ({ nodeId }: Member): boolean => view.broker(nodeId)?.state === undefined && isFit(view, nodeId);
  return candidates.find((voter) => wouldKeep(voter) && matchOf(voter) >= leader.commitIndex) ?? candidates[0];
}
