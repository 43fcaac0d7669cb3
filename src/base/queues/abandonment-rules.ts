/** The rules about the time after which a queue group without workers stops holding back retention. */

export interface Abandoning {
  /** Absent or 0: never. */
  readonly abandonAfterMs?: number;
}

/** A change with this value lets a group keep its jobs for ever. */
export const NEVER_ABANDONED = { abandonAfterMs: 0 } as const satisfies Abandoning;

/**
 * For a group whose creator may not change the retention of its topic, and so must not suspend it for ever. It is 35
 * days, so that a worker may run once a month.
 */
export const ABANDONED_BY_DEFAULT = { abandonAfterMs: 3_024_000_000 } as const satisfies Abandoning;

/** Returns the time in milliseconds, or Infinity. */
export const abandonTimeOf = ({ abandonAfterMs }: Abandoning): number => abandonAfterMs || Number.POSITIVE_INFINITY;

export const isAbandonable = (settings: Abandoning): boolean => Number.isFinite(abandonTimeOf(settings));

/** Whether a change lets retention discard jobs earlier. */
export const abandonsSooner = (before: Abandoning, change: Abandoning): boolean =>
  abandonTimeOf(change) < abandonTimeOf(before);

/** Whether a change needs the permission to change retention. `before` is undefined for a new group. */
export function suspendsRetentionLonger(before: Abandoning | undefined, change: Abandoning): boolean {
  const isChange =
    change.abandonAfterMs !== undefined && (before === undefined || abandonTimeOf(change) !== abandonTimeOf(before));
  return isChange && abandonTimeOf(change) > abandonTimeOf(ABANDONED_BY_DEFAULT);
}

/** Returns only the setting. */
export const abandoningIn = ({ abandonAfterMs }: Abandoning): Abandoning =>
  abandonAfterMs === undefined ? {} : { abandonAfterMs };
