/** Computes the sections of the cluster metadata that a recovery changes, except for the topics. Pure. */
import type { NodeId, ReplicaId } from "../../../base/ids.ts";
import { limits } from "../../../base/limits.ts";
import { lostIncarnation } from "../../../core/cluster/lost-broker.ts";
import type { Brokers, StoredBroker } from "../../../core/cluster/metadata/brokers.ts";
import type { MetadataSections } from "../../../core/cluster/metadata/metadata-sections.ts";
import { EPOCHS_PER_INIT } from "../../../core/cluster/metadata/producers.ts";
import { maxOf, type PartitionFacts } from "../folder-contents.ts";
import { newestEpochs } from "./skipped-epochs.ts";
import type { Survey } from "./survey.ts";

/**
 * How far counters jump beyond the highest known value, because the lost entries may have given further values to
 * clients that still run.
 */
const COUNTER_JUMP = 2 ** 24;
/**
 * The same for the epochs of named producers, in initializations. It is smaller, because a name has only 262,144 of
 * them.
 */
const INITS_JUMP = 256;

interface BrokersSituation {
  readonly surveys: readonly Survey[];
  readonly clusterId: string;
  readonly newReplicaId: () => ReplicaId;
}

/**
 * The lost brokers stay registered, without a disk. Their replicas therefore stay assigned, and are filled when a
 * broker with an empty folder takes the node id, or when they are moved to other brokers.
 */
export function recoveredBrokers(
  section: Brokers,
  { surveys, clusterId, newReplicaId }: BrokersSituation,
): ReturnType<Brokers["save"]> {
  const saved = section.save();
  const brokers = new Map<NodeId, StoredBroker>();
  for (const broker of saved.brokers) {
    if (surveys.some((survey) => survey.broker.nodeId === broker.nodeId)) continue;
    brokers.set(broker.nodeId, {
      ...broker,
      incarnation: lostIncarnation(clusterId, broker.nodeId),
      metadataReplicaId: newReplicaId(),
    });
  }
  for (const { broker, metadataReplicaId } of surveys) {
    const known = saved.brokers.find(({ nodeId }) => nodeId === broker.nodeId);
    // A survivor must not continue to leave, because it may have the only copies.
    const {
      state: _state,
      successor: _successor,
      ...active
    } = known?.incarnation === broker.incarnation ? known : broker;
    brokers.set(broker.nodeId, { ...active, metadataReplicaId });
  }
  const replaced = saved.brokers.filter(({ nodeId, incarnation }) => brokers.get(nodeId)?.incarnation !== incarnation);
  const survivors = surveys.map(({ broker }) => broker.nodeId);
  const hasVoter = section.voters.some((voter) => survivors.includes(voter));
  return {
    ...saved,
    brokers: [...brokers.values()].sort((a, b) => a.nodeId - b.nodeId),
    retired: [...saved.retired, ...replaced.map(({ incarnation, nodeId }) => [incarnation, nodeId] as const)],
    ...(!hasVoter && { voters: [...survivors.slice(0, 1), ...section.voters.slice(1)] }),
  };
}

/**
 * Returns the sections whose counters the lost end of the metadata may have raised. Partitions remember such values. A
 * producer id that is given out again would let a partition drop new batches as duplicates, and an old generation could
 * never commit an offset.
 */
export function advancedCounters(
  { producers, groups, queues }: MetadataSections,
  facts: readonly PartitionFacts[],
): object {
  const [nextId = 1, named = []] = producers.save().producers ?? [];
  const epochs = newestEpochs(facts);
  const raised = named.map(([name, id, epoch, ...used]) => {
    const inits = Math.floor(Math.max(epoch, epochs.get(id) ?? 0) / EPOCHS_PER_INIT) + INITS_JUMP;
    return [name, id, Math.min(inits * EPOCHS_PER_INIT, limits.sequenceMax), ...used];
  });
  const [nextGeneration = 1, rows = []] = groups.save().groups ?? [];
  const first =
    Math.max(nextGeneration, maxOf(facts.flatMap((each) => each.groups.map(({ generation }) => generation)))) +
    COUNTER_JUMP;
  const known = queues.save().queues ?? { nextId: 1, version: 0, groups: [], schedules: [] };
  return {
    producers: [Math.max(nextId, maxOf(facts.map(({ producerIdMax }) => producerIdMax))) + COUNTER_JUMP, raised],
    // Without owners, each partition is assigned again, in a new generation.
    groups: [
      first + rows.length,
      rows.map((row, at) => ({ ...row, version: row.version + 1, generation: first + at, owners: [] })),
    ],
    queues: { ...known, nextId: known.nextId + COUNTER_JUMP, version: known.version + COUNTER_JUMP },
  };
}
