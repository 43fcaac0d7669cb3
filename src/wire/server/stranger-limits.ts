/**
 * The limits that bound what a client can cost before it has logged in. `wire/tls/tls-gate.ts` has those before the end
 * of the handshake.
 */
import { KIB, MIB } from "../../base/limits.ts";
import type { UnfinishedLimits } from "./unfinished-requests.ts";

export interface StrangerLimits extends UnfinishedLimits {
  /** The size of all headers of a call, as HTTP/2 counts it. A JWT with many roles fits. */
  readonly headerBytes: number;
  /** Clients queue further calls until one ends. */
  readonly streamsPerConnection: number;
  /** A connection without calls is closed after this time at the earliest, and after twice this time at the latest. */
  readonly idleMs: number;
  /** The number of connections without a login. Absent if clients need none. */
  readonly connections?: number;
}

/**
 * Together with the connections before and in their handshakes, they leave room below `limits.connectionsPerServer`.
 */
export const STRANGER_CONNECTIONS_MAX = 2_000;

export const strangerLimits: StrangerLimits = {
  headerBytes: 32 * KIB,
  streamsPerConnection: 4_096,
  idleMs: 60_000,
  requestMs: 30_000,
  unfinishedBytes: 256 * MIB,
};
