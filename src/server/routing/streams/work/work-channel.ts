/**
 * The port for the connection of one worker to one leader. Its messages mean the same as those of the Work stream in
 * queue.proto.
 */
import type { QuireError } from "../../../../base/errors.ts";
import type {
  LeaseDelivery,
  LeasedOffsets,
  Settlement,
  Taker,
  Verdict,
} from "../../../../core/broker/queues/queues-port.ts";
import type { BrokerInfo } from "../../../../core/cluster/view.ts";

export type WorkerIdentity = Pick<Taker, "workerId" | "description" | "leaseMs" | "concurrency"> & {
  readonly queueId: number;
};

export interface NumberedSettlement extends Settlement {
  readonly id: number;
}

export interface WorkOrder {
  /** The number of jobs that the leader may send in total, including those that it has sent. */
  readonly creditTotal: number;
  readonly settlements: readonly NumberedSettlement[];
  /** Renews the worker's leases unless it is 0. No job beyond `creditTotal` follows its pong. */
  readonly ping: number;
}

export interface WorkReport {
  readonly reminders: readonly LeasedOffsets[];
  readonly leases: readonly LeaseDelivery[];
  readonly lost: readonly LeasedOffsets[];
  readonly cancelled: readonly LeasedOffsets[];
  readonly askedBack: readonly LeasedOffsets[];
  readonly results: readonly { readonly id: number; readonly outcome: Omit<Verdict, "cancelled"> | QuireError }[];
  /** The last ping, or 0. */
  readonly pong: number;
  /** The highest priority that waits for credit, or -1. */
  readonly waitingPriority: number;
}

export interface WorkChannelEvents {
  receive(report: WorkReport): void;
  /** Called once, unless the channel is closed first. */
  ended(error: QuireError): void;
}

export interface WorkChannel {
  /**
   * Returns the number of messages that all channels to the same broker have received. Absent if a channel cannot break
   * unnoticed.
   */
  messagesOfBroker?(): number;
  /** The first order attaches the worker. Events may be called before this method returns. */
  send(order: WorkOrder): void;
  /** The worker keeps its leases until they end. */
  close(): void;
}

/** Opens a channel to another broker, as this broker's own call. Calls no event before it returns. */
export type OpenWorkChannel = (to: BrokerInfo, worker: WorkerIdentity, events: WorkChannelEvents) => WorkChannel;
