/** The requests to the coordinator of Remoting groups. They travel as JSON, and all can be repeated. */
import type { GroupVersion } from "../../../../core/cluster/group-info.ts";
import type { TopicPartition } from "../../../../core/cluster/view.ts";

export interface Client {
  readonly memberId: string;
  readonly clientId: string;
}

export interface Heartbeat extends Client {
  readonly type: "heartbeat";
  /** Identifies the connection in the cluster. */
  readonly connection: string;
  /** The topics in which the member keeps offsets. */
  readonly topics: readonly string[];
  /** A `Consumer`. */
  readonly details: string;
}

export interface Leave {
  readonly type: "leave";
  readonly memberId: string;
  /** The connection that has closed. The member stays if its latest heartbeat came over another one. */
  readonly connection?: string;
}

export interface LockRequest extends Client {
  readonly type: "lock" | "unlock";
  readonly queues: readonly TopicPartition[];
  /** The number of the client's request: 32 bits, which rise through all its connections, and wrap around. */
  readonly sequence: number;
}

export type GroupRequest =
  | Heartbeat
  | Leave
  | LockRequest
  /** Makes the group exist, with a generation for commits, and adds to `GroupInfo.topics`. */
  | { readonly type: "open"; readonly topics: readonly string[] }
  /** The coordinator's own request, which ends silent members and locks. */
  | { readonly type: "expire" };

export interface GroupAnswer {
  /** The group after the request. */
  readonly version: GroupVersion;
  /** The positions in `LockRequest.queues` that the member has locked. */
  readonly locked: readonly number[];
}

/** Returns the approximate size that a request can have in a change of the metadata. */
export function bytesOfRequest(request: GroupRequest): number {
  const topics = "topics" in request ? request.topics.reduce((sum, topic) => sum + topic.length + 3, 0) : 0;
  const queues = "queues" in request ? 12 * request.queues.length : 0;
  return 200 + topics + queues + ("details" in request ? request.details.length : 0);
}
