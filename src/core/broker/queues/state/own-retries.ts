import type { QueueSettings } from "../../../../base/queues/queue-settings.ts";
import type { IndexedJob } from "../../formats/job-index.ts";

/**
 * The jobs of a lease that have the same retries of their own; 0 stands for the setting of the group. Each grant takes
 * them from the records, so any leader can judge a failure without a read. Waiting jobs need no state for them.
 */
export type OwnRetries = readonly [failuresMax: number, delayMsMin: number, delayMsMax: number, offsets: number[]];

export function withOwnRetries(
  list: OwnRetries[],
  offset: number,
  retries: NonNullable<IndexedJob["retries"]>,
): OwnRetries[] {
  const { failuresMax, retryDelayMsMin, retryDelayMsMax } = retries;
  const same = list.find(
    (each) => each[0] === failuresMax && each[1] === retryDelayMsMin && each[2] === retryDelayMsMax,
  );
  if (same === undefined) list.push([failuresMax, retryDelayMsMin, retryDelayMsMax, [offset]]);
  else same[3].push(offset);
  return list;
}

/** Returns the settings by which a failure of the job is judged. */
export function settingsOfJob(settings: QueueSettings, list: readonly OwnRetries[], offset: number): QueueSettings {
  const own = list.find((each) => each[3].includes(offset));
  if (own === undefined) return settings;
  const [failuresMax, delayMsMin, delayMsMax] = own;
  return {
    ...settings,
    failuresMax: failuresMax || settings.failuresMax,
    retryDelayMsMin: delayMsMin || settings.retryDelayMsMin,
    retryDelayMsMax: delayMsMax || Math.max(delayMsMin, settings.retryDelayMsMax),
  };
}
