/** The messages between a supervisor and its brokers. They run the same program, so the format may change. */
import type { Socket } from "node:net";
import type { UseReport } from "../../node/broker-ports.ts";

export type ToSupervisor =
  | { readonly kind: "ready" | "removed" }
  /** The broker wants connections of a shared port, has got one, or wants no more. */
  | { readonly kind: "listen" | "accepted" | "close"; readonly address: string }
  /** Whether the broker passes `/readyz`. It does not until it says so. */
  | { readonly kind: "serving"; readonly isServing: boolean }
  | { readonly kind: "use"; readonly report: UseReport };

export type ToBroker =
  /** Answers `listen`. `problem` says why the address is not available. */
  | { readonly kind: "listening"; readonly address: string; readonly problem?: string }
  /** Comes with a socket. */
  | { readonly kind: "connection"; readonly address: string }
  /** Follows each `connection`, and asks for `accepted`. Node drops a `connection` if no file descriptor is left. */
  | { readonly kind: "confirm"; readonly address: string }
  | { readonly kind: "use"; readonly reports: readonly UseReport[] };

/** The supervisor's end of the channel to one process of a broker. */
export interface BrokerChannel {
  /** Calls `sent` when the message has left this process, or cannot be sent. */
  send(message: ToBroker, socket?: Socket, sent?: () => void): void;
}
