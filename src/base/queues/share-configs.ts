/** Kafka's names and bounds for the settings of a share group. */
import { queueLimits } from "../limits.ts";
import { SHARE_DEFAULTS, type ShareSettings, startAgeMs } from "./share-settings.ts";

interface ShareConfig {
  readonly name: string;
  readonly setting: keyof ShareSettings;
  readonly allowed: string;
  /** Returns undefined for a text that is not allowed. */
  parse(text: string): string | number | undefined;
}

const between = (min: number, max: number): Pick<ShareConfig, "allowed" | "parse"> => ({
  allowed: `a whole number from ${min} to ${max}`,
  parse: (text) => (/^\d+$/.test(text) && Number(text) >= min && Number(text) <= max ? Number(text) : undefined),
});

export const SHARE_CONFIGS: readonly ShareConfig[] = [
  {
    name: "share.auto.offset.reset",
    setting: "start",
    allowed: "earliest, latest, or a duration such as by_duration:PT12H",
    parse: (text) => (text === "earliest" || text === "latest" || startAgeMs(text) !== undefined ? text : undefined),
  },
  { name: "share.record.lock.duration.ms", setting: "lockMs", ...between(1_000, queueLimits.leaseMsMax) },
  { name: "share.delivery.count.limit", setting: "deliveriesMax", ...between(1, 32_767) },
  // The shortest session outlasts two of the longest intervals.
  { name: "share.heartbeat.interval.ms", setting: "heartbeatMs", ...between(500, 15_000) },
  { name: "share.session.timeout.ms", setting: "sessionMs", ...between(45_000, 1_800_000) },
  {
    name: "share.isolation.level",
    setting: "isolation",
    allowed: "read_committed, because queue groups get only committed records",
    parse: (text) => (text === SHARE_DEFAULTS.isolation ? text : undefined),
  },
];
