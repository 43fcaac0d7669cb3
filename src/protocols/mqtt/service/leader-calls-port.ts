import type { ReplicaSetId } from "../../../base/ids.ts";

/**
 * Requests to the leader of a partition, on this broker or another. Requests and answers are JSON, and part of the
 * protocol between brokers.
 */
export interface LeaderCalls {
  /**
   * Registers this broker's handler for a kind of request, and returns the function that asks a leader. The handler
   * must refuse with NOT_LEADER, LEADER_UNKNOWN or NOT_READY if this broker does not serve the partition. Requests are
   * repeated for `mqttLimits.requestMs`, so they must be idempotent. The function throws the last refusal, or
   * TOPIC_NOT_FOUND if this broker knows no such partition.
   */
  define<Request, Answer>(kind: string, handle: LeaderCall<Request, Answer>): LeaderCall<Request, Answer>;
}

export type LeaderCall<Request, Answer> = (partition: ReplicaSetId, request: Request) => Promise<Answer>;
