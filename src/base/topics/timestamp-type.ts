/**
 * `create`: a record keeps the timestamp that its producer has set. `append`: the leader replaces it with the time at
 * which it accepts the record.
 */
export const TIMESTAMP_TYPES = ["create", "append"] as const;
export type TimestampType = (typeof TIMESTAMP_TYPES)[number];

export const usesAppendTime = (settings: { readonly timestampType?: TimestampType } | undefined): boolean =>
  settings?.timestampType === "append";
