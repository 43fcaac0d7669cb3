/**
 * What Kafka requests use of a quota. A response says how long the client's next request would wait, and most clients
 * then pause by themselves. Quotas are thus paid afterwards: the next request waits, even on a new connection.
 */
import type { Usage } from "../../../../server/security/quotas/meter.ts";
import { ShareFetch } from "../../protocol/generated/share-fetch.ts";
import { FETCH_KEY, PRODUCE_KEY } from "./api-table.ts";

/**
 * Requests that keep a session alive or finish work: OffsetCommit, JoinGroup, Heartbeat, LeaveGroup, SyncGroup, EndTxn,
 * TxnOffsetCommit, ConsumerGroupHeartbeat, ShareGroupHeartbeat and ShareAcknowledge. A client that loses its session
 * causes more work, not less.
 */
const EXEMPT_KEYS: ReadonlySet<number> = new Set([8, 11, 12, 13, 14, 26, 28, 68, 76, 79]);

const PRODUCE_DEBTS: Usage = { requestsPerSecond: 0, bytesInPerSecond: 0, recordsInPerSecond: 0 };
const FETCH_DEBTS: Usage = { requestsPerSecond: 0, bytesOutPerSecond: 0, recordsOutPerSecond: 0 };
const OTHER_DEBTS: Usage = { requestsPerSecond: 0 };

/**
 * Returns the debts for which a request waits; undefined if it never does. Its handler counts the bytes and records.
 */
export function debtsOf(apiKey: number): Usage | undefined {
  if (apiKey === PRODUCE_KEY) return PRODUCE_DEBTS;
  if (apiKey === FETCH_KEY || apiKey === ShareFetch.key) return FETCH_DEBTS;
  return EXEMPT_KEYS.has(apiKey) ? undefined : OTHER_DEBTS;
}
