/** Sums of the statistics of tiered storage, for brokers, commands and the console. */
import { sumOf } from "../algorithms/sum-of.ts";

/** `TierStatistics` in statistics.proto describes the fields. */
export type TierSizes = Readonly<Record<"storedBytes" | "objects" | "lagBytes" | "lagMs", number>>;

/** `StoreStatistics` in statistics.proto describes the fields. */
export type StoreCounts = Readonly<Record<"requests" | "failedRequests" | "cacheHits" | "cacheMisses", number>>;

/** Undefined if no part is tiered. */
export function sumTiers(parts: readonly { readonly tier?: TierSizes | null | undefined }[]): TierSizes | undefined {
  const tiers = parts.flatMap(({ tier }) => tier ?? []);
  if (tiers.length === 0) return undefined;
  const sum = (key: keyof TierSizes): number => sumOf(tiers, (tier) => tier[key]);
  return {
    storedBytes: sum("storedBytes"),
    objects: sum("objects"),
    lagBytes: sum("lagBytes"),
    lagMs: Math.max(...tiers.map(({ lagMs }) => lagMs)),
  };
}

/** Undefined if no broker has a store. `hitShare` is NaN before the first read. */
export function sumStores(brokers: readonly { readonly store?: StoreCounts }[]) {
  const stores = brokers.flatMap(({ store }) => store ?? []);
  if (stores.length === 0) return undefined;
  const sum = (key: keyof StoreCounts): number => sumOf(stores, (store) => store[key]);
  const reads = sum("cacheHits") + sum("cacheMisses");
  return {
    requests: sum("requests"),
    failedRequests: sum("failedRequests"),
    reads,
    hitShare: sum("cacheHits") / reads,
  };
}
