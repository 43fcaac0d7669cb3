import { sumOf } from "../../../../base/algorithms/sum-of.ts";
import type { ReplicaSetId } from "../../../../base/ids.ts";
import type { GroupType, OffsetToCommit } from "./kafka-groups-port.ts";

export interface StoredOffset extends OffsetToCommit {
  readonly committedMs: number;
  /** The log index of the commit, or of the hold. It decides whether a transaction's offset replaces another one. */
  readonly index: number;
}

export type Offsets = Map<ReplicaSetId, StoredOffset>;

/** `head` and the members are JSON texts. They are parsed only by a new leader. */
export interface StoredMembership {
  readonly type: GroupType;
  readonly protocolType: string;
  readonly head: string;
  readonly members: Map<string, string>;
  /** The cluster time of the last change. For a group without members, this is the time since which it is empty. */
  readonly changedMs: number;
}

export interface StoredGroup {
  membership: StoredMembership | undefined;
  readonly offsets: Offsets;
  /** The offsets that open transactions hold, by `transactionName`. */
  readonly held: Map<string, Offsets>;
}

/** The sizes below are estimates of what an item takes in memory and in a snapshot. */
const ITEM_BYTES = 96;

export const textBytes = (text: string): number => ITEM_BYTES + Buffer.byteLength(text);

/** JSON takes up to six bytes for a character. */
export const offsetBytes = ({ metadata }: OffsetToCommit): number =>
  metadata === "" ? ITEM_BYTES : textBytes(JSON.stringify(metadata));

export const memberBytes = (memberId: string, json: string): number => textBytes(memberId) + Buffer.byteLength(json);

export const membershipBytes = (membership: StoredMembership | undefined): number =>
  membership === undefined
    ? 0
    : memberBytes(membership.protocolType, membership.head) +
      sumOf(membership.members, ([id, json]) => memberBytes(id, json));

export const groupBytes = (id: string, { membership, offsets, held }: StoredGroup): number =>
  textBytes(id) +
  membershipBytes(membership) +
  sumOf([offsets, ...held.values()], (some) => sumOf(some.values(), offsetBytes));

export const isHeld = ({ held }: StoredGroup, partition: ReplicaSetId): boolean =>
  held.size > 0 && [...held.values()].some((some) => some.has(partition));

/** Copies the maps, which are all that steps change in place. */
export const copyOf = ({ membership, offsets, held }: StoredGroup): StoredGroup => ({
  membership: membership && { ...membership, members: new Map(membership.members) },
  offsets: new Map(offsets),
  held: new Map(Array.from(held, ([name, some]) => [name, new Map(some)])),
});

type OffsetRow = [
  replicaSetId: ReplicaSetId,
  offset: number,
  leaderEpoch: number,
  metadata: string,
  committedMs: number,
  index: number,
  retentionMs?: number,
];

/** A group in a snapshot. */
export interface GroupRow {
  readonly id: string;
  readonly membership?: Omit<StoredMembership, "members"> & { readonly members: [string, string][] };
  readonly offsets: OffsetRow[];
  readonly held: [string, OffsetRow[]][];
}

export const toRow = (id: string, { membership, offsets, held }: StoredGroup): GroupRow => ({
  id,
  ...(membership && { membership: { ...membership, members: [...membership.members] } }),
  offsets: toOffsetRows(offsets),
  held: [...held].map(([name, some]) => [name, toOffsetRows(some)]),
});

export const fromRow = ({ membership, offsets, held }: GroupRow): StoredGroup => ({
  membership: membership && { ...membership, members: new Map(membership.members) },
  offsets: fromOffsetRows(offsets),
  held: new Map(held.map(([name, rows]) => [name, fromOffsetRows(rows)])),
});

const toOffsetRows = (offsets: Offsets): OffsetRow[] =>
  [...offsets.values()].map(({ replicaSetId, offset, leaderEpoch, metadata, committedMs, index, retentionMs }) => {
    const row: OffsetRow = [replicaSetId, offset, leaderEpoch, metadata, committedMs, index];
    if (retentionMs !== undefined) row.push(retentionMs);
    return row;
  });

const fromOffsetRows = (rows: readonly OffsetRow[]): Offsets =>
  new Map(
    rows.map(([replicaSetId, offset, leaderEpoch, metadata, committedMs, index, retentionMs]) => [
      replicaSetId,
      { replicaSetId, offset, leaderEpoch, metadata, retentionMs, committedMs, index },
    ]),
  );
