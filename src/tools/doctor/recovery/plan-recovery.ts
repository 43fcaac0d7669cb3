/**
 * Computes a recovery from the surveys of all survivors. Pure: the same surveys give the same plan on every survivor.
 * `../README.md` says why it is safe.
 */
import { createHash } from "node:crypto";
import { QuireError } from "../../../base/errors.ts";
import { logIndex, METADATA_REPLICA_SET, type NodeId, type ReplicaSetId, replicaId, term } from "../../../base/ids.ts";
import { majority } from "../../../base/topics/quorum-settings.ts";
import { type FoundingRecord, metadataInitial } from "../../../core/cluster/formation/cluster-membership.ts";
import { isLost } from "../../../core/cluster/lost-broker.ts";
import type { MetadataState } from "../../../core/cluster/metadata/metadata-state.ts";
import { type StoredTopic, topicRowOf } from "../../../core/cluster/metadata/topics.ts";
import { membersOf } from "../../../core/consensus/configuration.ts";
import type { Configuration, SnapshotMeta } from "../../../core/consensus/types.ts";
import { createMetadata } from "../../../node/state-machines.ts";
import { brokersText } from "../finding.ts";
import { maxOf } from "../folder-contents.ts";
import { judgeCopies, type Verdict } from "./judge-copies.ts";
import { adopt, type PartitionPlan, type PartitionsSituation, planPartition } from "./plan-partitions.ts";
import { advancedCounters, recoveredBrokers } from "./recovered-metadata.ts";
import type { PlacedCopy, Survey } from "./survey.ts";

export interface RecoveryPlan {
  /** The founding record of the recovered cluster, with its new id. */
  readonly founding: FoundingRecord;
  readonly surveys: readonly Survey[];
  readonly lost: readonly number[];
  /** The most complete metadata that has survived. */
  readonly before: MetadataState;
  readonly metadataVerdict: Verdict;
  readonly after: MetadataState;
  /** The position and the configuration at which the log of the metadata begins again. */
  readonly metadataStart: SnapshotMeta;
  readonly partitions: readonly PartitionPlan[];
}

/**
 * The word that confirms a plan. It is the beginning of the new cluster id, so it shows that all survivors follow the
 * same plan.
 */
export const codeOf = ({ clusterId }: FoundingRecord): string => clusterId.slice(0, 8);

/** @throws QuireError INVALID_FIELD if the surveys and the lost brokers are not exactly the brokers of one cluster */
export function planRecovery(given: readonly Survey[], lostGiven: readonly number[]): RecoveryPlan {
  const surveys = [...given].sort((a, b) => a.broker.nodeId - b.broker.nodeId);
  const lost = [...new Set(lostGiven)].sort((a, b) => a - b);
  const former = commonFounding(surveys);
  const all = surveys.flatMap(({ broker, copies }) =>
    copies.map((copy): PlacedCopy => ({ ...copy, nodeId: broker.nodeId })),
  );
  const bySet = Map.groupBy(all, ({ replicaSetId }) => replicaSetId);
  const metadataVerdict = judgeCopies(bySet.get(METADATA_REPLICA_SET) ?? [], {
    initial: metadataInitial(former),
    members: [],
  });
  const before = createMetadata(former).state;
  const best = surveys.find(({ broker }) => broker.nodeId === metadataVerdict.source?.nodeId);
  if (best !== undefined) before.restore(Buffer.from(best.metadata));
  const lastIndex = metadataVerdict.source?.log.last.index ?? 0;
  checkBrokers({
    surveys,
    lost,
    before,
    newer: all.flatMap(({ log }) =>
      log !== undefined && (log.configuration.basis ?? 0) > lastIndex ? log.configuration : [],
    ),
  });

  const clusterId = uuidOf(JSON.stringify([surveys, lost]));
  const founding = { ...former, clusterId, recoveredFrom: [...(former.recoveredFrom ?? []), former.clusterId] };
  const counters = before.sections.replicaIds.save();
  const members = all.flatMap((copy) => [copy, ...(copy.log === undefined ? [] : membersOf(copy.log.configuration))]);
  const usedIds = [
    ...members.map((member) => member.replicaId),
    ...surveys.map(({ metadataReplicaId }) => metadataReplicaId),
  ];
  let nextReplicaId = Math.max(counters.nextReplicaId, maxOf(usedIds) + 1);
  const newReplicaId = () => replicaId(nextReplicaId++);
  const survivors = surveys.map(({ broker }) => broker.nodeId);
  const { topics, partitions } = planTopics(before, [...bySet.keys()], clusterId, {
    survivors,
    copiesOf: (id) => bySet.get(id) ?? [],
    newReplicaId,
  });
  const changed = {
    clusterId,
    topics: topics.map(topicRowOf),
    ...recoveredBrokers(before.sections.brokers, { surveys, clusterId, newReplicaId }),
    ...(!metadataVerdict.isComplete &&
      advancedCounters(
        before.sections,
        all.flatMap(({ facts }) => facts ?? []),
      )),
    nextReplicaId,
    nextReplicaSetId: Math.max(
      counters.nextReplicaSetId,
      maxOf([...bySet.keys(), ...all.map(({ facts }) => facts?.replicaSetIdMax ?? 0)]) + 1,
    ),
  };
  const after = createMetadata(founding).state;
  after.restore(Buffer.from(JSON.stringify({ ...JSON.parse(before.snapshot().toString()), ...changed })));
  for (const { action, topic, partition } of partitions) {
    if (action === "emptied" && after.sections.topics.all.get(topic)?.settings.tiered !== undefined)
      after.sections.store.seeds.set(partition.replicaSetId, null);
  }
  // A leader does not change a configuration whose basis is beyond the metadata that it has applied.
  const index = logIndex(Math.max(lastIndex, maxOf(all.map(({ log }) => log?.configuration.basis ?? 0))) + 1);
  const metadataStart = {
    index,
    term: term(metadataVerdict.nextTerm),
    configuration: metadataConfiguration(after, survivors),
  };
  return { founding, surveys, lost, before, metadataVerdict, after, metadataStart, partitions };
}

function planTopics(
  before: MetadataState,
  stored: readonly ReplicaSetId[],
  clusterId: string,
  situation: PartitionsSituation,
) {
  const topics: StoredTopic[] = [];
  const partitions: PartitionPlan[] = [];
  for (const topic of before.sections.topics.all.values()) {
    const plans = topic.assignments.map((partition) => planPartition(topic, partition, situation));
    topics.push({ ...topic, version: topic.version + 1, assignments: plans.map(({ partition }) => partition) });
    partitions.push(...plans);
  }
  for (const id of stored.filter((each) => !before.sections.replicaIds.wasAssigned(each)).sort((a, b) => a - b)) {
    let name = `recovered-${id}`;
    while (before.sections.topics.all.has(name)) name += "-1";
    const adopted = adopt(situation.copiesOf(id), { name, topicId: uuidOf(`${clusterId} ${id}`) });
    if (adopted === undefined) continue;
    topics.push(adopted.topic);
    partitions.push(adopted.plan);
  }
  return { topics, partitions };
}

/**
 * All survivors begin with the same snapshot, so all surviving voters can vote. The reconciler adds the others when
 * they have disks again.
 */
function metadataConfiguration({ sections: { brokers } }: MetadataState, survivors: readonly NodeId[]): Configuration {
  const members = [...brokers.all.values()].map(({ nodeId, metadataReplicaId }) => ({
    replicaId: metadataReplicaId,
    nodeId,
  }));
  const voters = members.filter(({ nodeId }) => survivors.includes(nodeId) && brokers.voters.includes(nodeId));
  const quorum = majority(voters.length);
  return { voters, w: quorum, r: quorum, learners: members.filter((member) => !voters.includes(member)) };
}

function commonFounding(surveys: readonly Survey[]): FoundingRecord {
  const [first] = surveys;
  const other = surveys.find(({ founding }) => founding.clusterId !== first?.founding.clusterId);
  if (first === undefined || other !== undefined) {
    const [a, b] = [first, other].map(
      (survey) => `broker ${survey?.broker.nodeId} to cluster ${survey?.founding.clusterId}`,
    );
    throw invalid(`the surveys belong to different clusters, ${a} and ${b}; use the surveys of one cluster`);
  }
  const twice = surveys.find(({ broker }, at) => surveys[at - 1]?.broker.nodeId === broker.nodeId);
  if (twice !== undefined)
    throw invalid(`there are two surveys of broker ${twice.broker.nodeId}; give the newest one only`);
  return first.founding;
}

interface Brokers extends Pick<RecoveryPlan, "surveys" | "lost" | "before"> {
  /** The configurations that are newer than the surviving metadata. They may name brokers that joined later. */
  readonly newer: readonly Configuration[];
}

/** A survivor that is left out may have the most complete logs, so every broker must be accounted for. */
function checkBrokers({ surveys, lost, before, newer }: Brokers): void {
  const { brokers } = before.sections;
  const survivors: readonly number[] = surveys.map(({ broker }) => broker.nodeId);
  const both = lost.filter((nodeId) => survivors.includes(nodeId));
  if (both.length > 0)
    throw invalid(
      `--lost names ${brokersText(both)}, whose data folder is part of this recovery; ` +
        "name only the brokers that are lost",
    );
  const known = new Set<number>([...brokers.all.keys(), ...newer.flatMap(membersOf).map(({ nodeId }) => nodeId)]);
  const unknown = lost.filter((nodeId) => !known.has(nodeId));
  if (unknown.length > 0)
    throw invalid(
      `--lost names ${brokersText(unknown)}, but the cluster has ${brokersText([...known])}; correct the list`,
    );
  const withoutDisk = [...brokers.all.values()].filter(isLost).map(({ nodeId }): number => nodeId);
  const missing = [...known].filter((nodeId) => ![...survivors, ...lost, ...withoutDisk].includes(nodeId));
  if (missing.length > 0) {
    throw invalid(
      `nothing is known about ${brokersText(missing)}, which may have newer records; for each survivor, ` +
        "run quire doctor survey there and name its file in --surveys, and name each lost broker in --lost",
    );
  }
  const replaced = surveys.find(
    ({ broker }) => brokers.isRetired(broker.incarnation) || brokers.isRemoved(broker.incarnation),
  );
  if (replaced !== undefined) {
    throw invalid(
      `the data folder of broker ${replaced.broker.nodeId} was replaced or removed earlier; ` +
        "leave its survey out, and use its present folder if there is one",
    );
  }
}

const invalid = (message: string): QuireError => new QuireError("INVALID_FIELD", message);

const uuidOf = (text: string): string =>
  createHash("sha256")
    .update(text)
    .digest("hex")
    .replace(/^(.{8})(.{4})(.{4})(.{4})(.{12}).*$/, "$1-$2-$3-$4-$5");
