import { QuireError } from "../../../base/errors.ts";
import { NEWEST_FEATURE_LEVEL } from "../../../base/feature-level.ts";
import type { NodeId, ReplicaId } from "../../../base/ids.ts";
import { limits } from "../../../base/limits.ts";
import { majority } from "../../../base/topics/quorum-settings.ts";
import type { QuorumSet } from "../../replica/replica-ports.ts";
import type { BrokerInfo } from "../view.ts";

/** A broker that created the cluster. Its replica of the metadata belongs to its incarnation, that is, to its disk. */
export interface Founder extends BrokerInfo {
  readonly replicaId: ReplicaId;
}

/**
 * The description of a cluster. It is written when the cluster is created, never changes, and has the same bytes on
 * every broker. It determines the state of the metadata before the first entry.
 */
export interface FoundingRecord {
  readonly clusterId: string;
  /** The first voters of the metadata, sorted by node id. */
  readonly founders: readonly Founder[];
  readonly w: number;
  readonly r: number;
  /** The peer list of all founders, in canonical form. */
  readonly peerList: string;
  /** The feature level with which the cluster was created. Absent for level 1. */
  readonly featureLevel?: number;
  /** Only release 0.5.0 writes it: see `ClusterFeatureLevel`. */
  readonly compatibility?: string;
  /**
   * The former ids of a cluster that was recovered after the loss of a quorum, oldest first. A recovery copies the
   * record, and gives it a new id.
   */
  readonly recoveredFrom?: readonly string[];
}

/**
 * The proof that a broker belongs to a cluster. It is written to the broker's disk once, before any other data of the
 * cluster.
 */
export interface ClusterMembership {
  readonly founding: FoundingRecord;
  readonly nodeId: NodeId;
  readonly incarnation: string;
  readonly metadataReplicaId: ReplicaId;
}

/** Stores the membership of this broker. `save` resolves when the membership is synced to disk. */
export interface ClusterMembershipStore {
  load(): Promise<Buffer | undefined>;
  save(membership: Buffer): Promise<void>;
}

const VERSION = 1;

/** Creates the founding record of a new cluster. `featureLevel` is the highest level that all founders support. */
export function makeFoundingRecord(
  clusterId: string,
  peerList: string,
  brokers: readonly BrokerInfo[],
  featureLevel: number,
): FoundingRecord {
  const founders = [...brokers]
    .sort((a, b) => a.nodeId - b.nodeId)
    .map((broker, index) => ({ ...broker, replicaId: (index + 1) as ReplicaId }));
  const quorum = majority(founders.length);
  return {
    clusterId,
    founders,
    w: quorum,
    r: quorum,
    peerList,
    featureLevel,
  };
}

/** Returns the initial configuration of the metadata's replica set. */
export const metadataInitial = (record: FoundingRecord): QuorumSet => ({
  voters: record.founders.map(({ replicaId, nodeId }) => ({ replicaId, nodeId })),
  w: record.w,
  r: record.r,
});

/** Returns the founder with the node id and the incarnation of `broker`, that is, with the same disk. */
export const founderOf = (
  record: FoundingRecord,
  broker: Pick<BrokerInfo, "nodeId" | "incarnation">,
): Founder | undefined =>
  record.founders.find((founder) => founder.nodeId === broker.nodeId && founder.incarnation === broker.incarnation);

export const encodeFoundingRecord = (record: FoundingRecord): Buffer =>
  Buffer.from(JSON.stringify({ version: VERSION, ...record }));
export const encodeClusterMembership = (membership: ClusterMembership): Buffer =>
  Buffer.from(JSON.stringify({ version: VERSION, ...membership }));

/** @throws QuireError INVALID_FIELD if the bytes are not a founding record, or if the record needs a newer release */
export function decodeFoundingRecord(bytes: Buffer): FoundingRecord {
  const value = parse(bytes, "founding record");
  checkFounding(value);
  return value;
}

/** @throws QuireError INVALID_FIELD */
export function decodeClusterMembership(bytes: Buffer): ClusterMembership {
  const value = parse(bytes, "membership") as Partial<ClusterMembership>;
  checkFounding(value.founding);
  const { founding, nodeId, incarnation, metadataReplicaId } = value;
  if (!isCount(nodeId) || !isCount(metadataReplicaId) || typeof incarnation !== "string")
    throw malformed("membership", "lacks node id, replica id or incarnation");
  return { founding, nodeId, incarnation, metadataReplicaId };
}

function parse(bytes: Buffer, what: string): object {
  let value: unknown;
  try {
    value = JSON.parse(bytes.toString());
  } catch (cause) {
    throw malformed(what, "is not JSON", cause);
  }
  if (typeof value !== "object" || value === null) throw malformed(what, "is not an object");
  const { version, ...rest } = value as { version?: unknown };
  if (version !== VERSION)
    throw malformed(
      what,
      `has version ${String(version)}; this broker supports version ${VERSION}: upgrade this broker`,
    );
  return rest;
}

function checkFounding(value: unknown): asserts value is FoundingRecord {
  const record = (value ?? {}) as Partial<FoundingRecord>;
  const { founders, clusterId, peerList, w, r, featureLevel } = record;
  if (
    typeof clusterId !== "string" ||
    clusterId === "" ||
    typeof peerList !== "string" ||
    !isCount(w) ||
    !isCount(r) ||
    !Array.isArray(founders)
  ) {
    throw malformed("founding record", "lacks fields");
  }
  if (featureLevel !== undefined && !isCount(featureLevel))
    throw malformed("founding record", `has feature level ${String(featureLevel)}`);
  if (featureLevel !== undefined && featureLevel > NEWEST_FEATURE_LEVEL)
    throw malformed(
      "founding record",
      `has feature level ${featureLevel}; ` +
        `this broker supports level ${NEWEST_FEATURE_LEVEL} and below: upgrade this broker`,
    );
  if (record.recoveredFrom !== undefined && !Array.isArray(record.recoveredFrom))
    throw malformed("founding record", "has no list of former ids");
  if (founders.length < 1 || founders.length > limits.replicasPerPartition)
    throw malformed("founding record", `names ${founders.length} founders`);
  for (const founder of founders as Partial<Founder>[]) {
    const texts = [founder.incarnation, founder.address, founder.peerAddress, founder.rack];
    if (!isCount(founder.nodeId) || !isCount(founder.replicaId) || texts.some((text) => typeof text !== "string"))
      throw malformed("founding record", "has a founder that lacks fields");
  }
}

const isCount = (value: unknown): value is number => Number.isSafeInteger(value) && (value as number) > 0;

const malformed = (what: string, why: string, cause?: unknown): QuireError =>
  new QuireError("INVALID_FIELD", `the ${what} ${why}`, { cause });
