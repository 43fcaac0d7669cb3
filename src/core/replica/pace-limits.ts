import { MIB } from "../../base/limits.ts";

/** Limits on the work that the replicas of one broker do at a time. The simulation lowers them to reach them. */
export interface PaceLimits {
  /** The number of ticks in a round, envelopes in a message, or visits in a loop that bypass the scheduler. */
  readonly directMax: number;
  /** The maximum number of concurrent campaigns of replica sets that are in use, and of idle ones. */
  readonly urgentCampaignsMax: number;
  readonly idleCampaignsMax: number;
  /** The maximum number of sleeping leaders that probe the replicas of returning brokers at a time. */
  readonly probesMax: number;
  /** The total size of the snapshots that opening replicas read and restore at a time. A larger one is opened alone. */
  readonly openingBytesMax: number;
}

export const PACE_LIMITS: PaceLimits = {
  directMax: 32,
  urgentCampaignsMax: 256,
  idleCampaignsMax: 32,
  probesMax: 64,
  openingBytesMax: 32 * MIB,
};
