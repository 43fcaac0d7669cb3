/** The load that each broker should have, and how far it may differ from that. */
import type { Steps } from "./balance-types.ts";
import type { Draft, Holder } from "./draft.ts";

/** A cluster is balanced while no broker differs from its share by more than this part. */
export const TOLERANCE = 0.1;
/** A plan aims at this smaller difference, so that a little growth does not call for the next plan. */
export const AIM = 0.04;
/** Smaller shares are compared as if they had this size, because a few kilobytes are not worth a move. */
const SHARE_BYTES_MIN = 10_000_000;
const BISECTIONS = 60;

export interface Share {
  readonly replicas: number;
  readonly bytes: number;
}

/**
 * Returns by how much a count is outside `part` of its share, relative to the share. The whole numbers next to the
 * share are always inside.
 */
export function countExcess(count: number, share: number, part: number): number {
  const high = Math.max(Math.ceil(share), share * (1 + part));
  const low = Math.min(Math.floor(share), share * (1 - part));
  return Math.max(0, count - high, low - count) / Math.max(1, share);
}

/** Like `countExcess`, for bytes. */
export const bytesExcess = (bytes: number, share: number, part: number): number =>
  Math.max(0, Math.abs(bytes - share) / bytesScale(share) - part);

export const bytesScale = (share: number): number => Math.max(share, SHARE_BYTES_MIN);

/** The least and the most that a rack can have while the replicas of each partition are spread over the racks. */
interface Rack {
  readonly holders: Holder[];
  readonly least: { replicas: number; bytes: number };
  readonly most: { replicas: number; bytes: number };
}

/**
 * Returns the share of each available broker. The shares are equal unless the racks forbid it. With three replicas in
 * three racks, for example, every rack has a replica of every partition, so the brokers of a small rack have larger
 * shares.
 */
export function* fairShares(draft: Draft): Steps<ReadonlyMap<Holder, Share>> {
  const racks = yield* racksOf(draft);
  const shareOf = (measure: keyof Share): ((rack: Rack) => number) => {
    const total = draft.holders.reduce((sum, holder) => sum + holder[measure], 0);
    const at = (level: number, { holders, least, most }: Rack): number =>
      Math.min(most[measure], Math.max(least[measure], level * holders.length));
    let low = 0;
    let high = total;
    for (let step = 0; step < BISECTIONS; step++) {
      const level = (low + high) / 2;
      if (racks.reduce((sum, rack) => sum + at(level, rack), 0) < total) low = level;
      else high = level;
    }
    // Without rounding, an error in the last digit would change the whole numbers next to the share.
    return (rack) => Math.round((1e6 * at(high, rack)) / rack.holders.length) / 1e6;
  };
  const replicas = shareOf("replicas");
  const bytes = shareOf("bytes");
  return new Map(
    racks.flatMap((rack) =>
      rack.holders.map((holder) => [holder, { replicas: replicas(rack), bytes: bytes(rack) }] as const),
    ),
  );
}

function* racksOf(draft: Draft): Steps<Rack[]> {
  const racks = new Map<number, Rack>();
  const rackOf = ({ rack }: Holder): Rack => racks.get(rack) as Rack;
  const add = (
    { least, most }: Rack,
    { replicas, bytes }: Share,
    [leastTimes, mostTimes]: readonly [number, number],
  ): void => {
    least.replicas += leastTimes * replicas;
    least.bytes += leastTimes * bytes;
    most.replicas += mostTimes * replicas;
    most.bytes += mostTimes * bytes;
  };
  for (const holder of draft.holders) {
    if (!racks.has(holder.rack))
      racks.set(holder.rack, { holders: [], least: { replicas: 0, bytes: 0 }, most: { replicas: 0, bytes: 0 } });
    rackOf(holder).holders.push(holder);
    add(rackOf(holder), holder, [1, 1]);
  }
  // The replicas of partitions with an unavailable broker stay in their racks. All others are taken out here, and added
  // by their bounds below.
  const byReplicas = new Map<number, Share>();
  for (const { holders, partition } of draft.placed) {
    for (const holder of holders) add(rackOf(holder), { replicas: 1, bytes: partition.bytes }, [-1, -1]);
    const { replicas = 0, bytes = 0 } = byReplicas.get(holders.length) ?? {};
    byReplicas.set(holders.length, { replicas: replicas + 1, bytes: bytes + partition.bytes });
    yield;
  }
  const all = [...racks.values()];
  const spread = (perRack: number): number =>
    all.reduce((sum, { holders }) => sum + Math.min(holders.length, perRack), 0);
  for (const [replicas, partitions] of byReplicas) {
    let least = 0;
    while (least < replicas && spread(least + 1) <= replicas) least += 1;
    const most = spread(least) < replicas ? least + 1 : least;
    for (const rack of all)
      add(rack, partitions, [Math.min(rack.holders.length, least), Math.min(rack.holders.length, most)]);
  }
  return all;
}
