/** The rows that define requests between brokers. Requests and answers are plain data, and travel as JSON. */

import type { Permission } from "../../../base/access/access.ts";
import type { CallContext } from "../../../base/call-context.ts";
import type { QuireError } from "../../../base/errors.ts";
import type { NodeId } from "../../../base/ids.ts";
import type { TopicPartition } from "../../../core/cluster/view.ts";

/** The RPCs that carry requests: `Operate`, `Ask` and `AskTransactions` in peer.proto. */
export type PeerRpc = "operations" | "queues" | "transactions";

/** A request between brokers: its fields, and the kind of its row. */
export interface PeerMessage {
  readonly kind: string;
}

/** A request to a broker that the caller names. */
export interface BrokerCall<Request, Answer> {
  /** Unique within its RPC. A request has no field of this name. */
  readonly kind: string;
  /** Default: `operations`, whose requests also need a cluster view that is ready. */
  readonly rpc?: PeerRpc;
  /**
   * Whether a repetition can change something. Such a request is sent once, and a lost answer is
   * `WRITE_OUTCOME_UNKNOWN`.
   */
  readonly writes: boolean | ((request: Request) => boolean);
  /**
   * A broker's own requests of this kind travel over a line instead of an RPC. Only for small requests and answers,
   * because all of them share one pipe. A refusal loses its `fields`.
   */
  readonly isFrequent?: true;
  /**
   * Returns the permissions that the receiver demands of the user on whose behalf another broker asks. A broker's own
   * requests need none. This is a second check: the method that the user has called must check its permissions too,
   * because a broker that answers itself skips this one.
   */
  needs(request: Request): readonly Permission[];
  /**
   * Returns the queue group that the receiver must know before it checks permissions. Requests that the forwarder
   * repeats need not wait like this.
   */
  queueId?(request: Request): number;
  /** @throws QuireError NOT_LEADER, LEADER_UNKNOWN or NOT_READY, without any effect, if this broker is not in charge */
  answer(request: Request, call: CallContext): Answer | Promise<Answer>;
}

/** A request to the controller, or to the leader of a partition. */
export interface PeerCall<Request, Answer> extends BrokerCall<Request, Answer> {
  readonly to: "controller" | ((request: Request) => TopicPartition);
}

/** A request to the leader of its partition. Requests with the same leader share a call. */
export interface PartitionCall<Request extends TopicPartition, Answer>
  extends Omit<BrokerCall<Request, Answer>, "queueId" | "isFrequent"> {
  /** Returns the number of these requests that fit into one call, with their answers. */
  requestsPerCall(requests: readonly Request[]): number;
  /** Like `BrokerCall.isFrequent`, for a call of which all requests are frequent. */
  isFrequent?(request: Request): boolean;
  /** Default: the receiver answers all requests of a call concurrently. */
  readonly answersAtATime?: number;
}

/** Asks one broker, which may be this one, once. @throws QuireError its refusal; BROKER_UNREACHABLE if it is down */
export type AskBroker<Request, Answer> = (nodeId: NodeId, request: Request, call: CallContext) => Promise<Answer>;

export interface Ask<Request, Answer> {
  /** Asks the broker in charge, and waits briefly if there is none. */
  (request: Request, call: CallContext): Promise<Answer>;
  /**
   * Repeats a write whose outcome is unknown, as often as a read. Only for requests whose repetition the receiver
   * recognizes.
   */
  again(request: Request, call: CallContext): Promise<Answer>;
  at: AskBroker<Request, Answer>;
}

/** `each` and `at` return one outcome for each request, in the same order. */
export interface AskPartitions<Request, Answer> {
  one(request: Request, call: CallContext): Promise<Answer>;
  each(requests: readonly Request[], call: CallContext): Promise<(Answer | QuireError)[]>;
  /** Sends all requests in one call. */
  at: AskBroker<readonly Request[], (Answer | QuireError)[]>;
}
