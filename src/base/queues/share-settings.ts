/** The settings of a Kafka share group. They belong to a name, because they are set before its queue groups exist. */
export interface ShareSettings {
  /** Where the group begins in a new topic: `earliest`, `latest` or `by_duration:` with an ISO 8601 duration. */
  readonly start: string;
  readonly lockMs: number;
  /** Becomes `failuresMax` of the queue groups. */
  readonly deliveriesMax: number;
  readonly heartbeatMs: number;
  readonly sessionMs: number;
  readonly isolation: string;
}

/** Null restores the default. */
export type ShareSettingsChange = { readonly [Name in keyof ShareSettings]?: ShareSettings[Name] | null };

/** Replicas apply `deliveriesMax`, so a change of it needs a feature level. */
export const SHARE_DEFAULTS: ShareSettings = {
  start: "latest",
  lockMs: 30_000,
  deliveriesMax: 5,
  heartbeatMs: 5_000,
  sessionMs: 45_000,
  isolation: "read_committed",
};

const DURATION =
  /^by_duration:P(?=.)(?:(\d{1,5})D)?(?:T(?=.)(?:(\d{1,6})H)?(?:(\d{1,8})M)?(?:(\d{1,10}(?:\.\d{1,9})?)S)?)?$/i;
const UNITS_MS = [86_400_000, 3_600_000, 60_000, 1_000];

/** Returns the duration of a start such as `by_duration:PT1H`; undefined for any other text. */
export function startAgeMs(start: string): number | undefined {
  const parts = DURATION.exec(start);
  return parts === null
    ? undefined
    : Math.round(UNITS_MS.reduce((sum, unitMs, at) => sum + unitMs * Number(parts[at + 1] ?? 0), 0));
}
