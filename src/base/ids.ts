/**
 * Types for numbers that must not be confused.
 *
 * Ids and positions that can exceed 32 bits are int64 in messages and frames. In memory they are `number`, because each
 * operation with `bigint` would allocate memory. A counter that rises a million times a second reaches 2^53 only after
 * 285 years.
 */

declare const brand: unique symbol;
type Branded<Name extends string> = number & { readonly [brand]: Name };

/** The number of a broker, from 1 to 65,535. The operator chooses it. */
export type NodeId = Branded<"NodeId">;
/** Identifies one replica of a replica set. The controller never assigns an id twice. */
export type ReplicaId = Branded<"ReplicaId">;
/** The number of an election. 0 before the first election. */
export type Term = Branded<"Term">;
/** The position of an entry in a replicated log. The first entry has 1; 0 means "none". */
export type LogIndex = Branded<"LogIndex">;
/** The position of a record in a partition. The first record has 0. */
export type Offset = Branded<"Offset">;
/**
 * Identifies a replica set in a cluster. 0 is the cluster metadata. Each partition has an id that is never used again.
 */
export type ReplicaSetId = Branded<"ReplicaSetId">;

export const nodeId = (value: number): NodeId => value as NodeId;
export const replicaId = (value: number): ReplicaId => value as ReplicaId;
export const term = (value: number): Term => value as Term;
export const logIndex = (value: number): LogIndex => value as LogIndex;
export const offset = (value: number): Offset => value as Offset;
export const replicaSetId = (value: number): ReplicaSetId => value as ReplicaSetId;

export const METADATA_REPLICA_SET: ReplicaSetId = replicaSetId(0);

export const indexPlus = (index: LogIndex, by: number): LogIndex => (index + by) as LogIndex;
