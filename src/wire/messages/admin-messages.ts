/** The enums and the growths of quire/v1/admin.proto, quire/v1/cluster.proto and quire/v1/replica.proto. */

import { CLEANUPS, type Cleanup } from "../../base/topics/cleanup.js";
import type { Growth } from "../../base/topics/growth.js";
import { TIMESTAMP_TYPES, type TimestampType } from "../../base/topics/timestamp-type.js";
import type { GrowthMessage } from "../generated/messages.js";

export const FlushMode = { unspecified: 0, batch: 1, interval: 2 } as const;

const CLEANUP_NUMBERS: Readonly<Record<Cleanup, number>> = { delete: 1, compact: 2, "compact-delete": 3 };

export const cleanupNumber = (cleanup: Cleanup | undefined): number =>
  cleanup === undefined ? 0 : CLEANUP_NUMBERS[cleanup];

/** Returns undefined for CLEANUP_UNSPECIFIED, and for a number that this release does not know. */
export const cleanupFrom = (value: number | undefined): Cleanup | undefined =>
  CLEANUPS.find((cleanup) => CLEANUP_NUMBERS[cleanup] === value);

const TIMESTAMP_TYPE_NUMBERS: Readonly<Record<TimestampType, number>> = { create: 1, append: 2 };

export const timestampTypeNumber = (type: TimestampType | undefined): number =>
  type === undefined ? 0 : TIMESTAMP_TYPE_NUMBERS[type];

/** Returns undefined for TIMESTAMP_TYPE_UNSPECIFIED, and for a number that this release does not know. */
export const timestampTypeFrom = (value: number | undefined): TimestampType | undefined =>
  TIMESTAMP_TYPES.find((type) => TIMESTAMP_TYPE_NUMBERS[type] === value);

const NOT_RECORDED = -1;

export const growthMessages = (growths: readonly Growth[] = []): GrowthMessage[] =>
  growths.map(({ from, to, fences }) => ({
    fromPartitions: from,
    toPartitions: to,
    fences: fences.map((fence) => fence ?? NOT_RECORDED),
  }));

/** Returns the field `growths` of a topic, which is absent if the topic has none. */
export function growthsFrom(messages: readonly GrowthMessage[] = []): { readonly growths?: readonly Growth[] } {
  if (messages.length === 0) return {};
  const growths = messages.map(({ fromPartitions, toPartitions, fences }) => ({
    from: fromPartitions,
    to: toPartitions,
    fences: fences.map((fence) => (fence === NOT_RECORDED ? null : fence)),
  }));
  return { growths };
}
