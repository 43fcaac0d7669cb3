/** The port for streams of the public API between brokers. */
import type { Metadata } from "@grpc/grpc-js";
import type { Caller } from "../base/call-context.ts";
import type { QuireError } from "../base/errors.ts";
import type { Init } from "./messages/messages.ts";
import type { BidiMethod, ServerStreamMethod } from "./method.ts";

export interface BrokerStreams<Broker> {
  /**
   * Opens a stream for `caller`, whose permissions then apply at the other broker. Without `caller`, the stream is this
   * broker's own, and nothing restricts it. Never throws, and calls no event before it returns.
   */
  open<Request, Response>(
    to: Broker,
    method: BidiMethod<Request, Response>,
    events: BrokerStreamEvents<Response>,
    caller?: Caller,
    headers?: Metadata,
  ): BrokerStream<Request>;
  openServerStream<Request, Response>(
    to: Broker,
    method: ServerStreamMethod<Request, Response>,
    request: Init<Request>,
    events: BrokerStreamEvents<Response>,
    caller?: Caller,
  ): Pick<BrokerStream<never>, "read" | "cancel">;
}

export interface BrokerStreamEvents<Response> {
  receive(message: Response): void;
  /**
   * Called once, unless the stream is cancelled first. The error is BROKER_UNREACHABLE if the connection or the link to
   * the broker is lost, also through silence. The other broker may have received any of the sent messages.
   */
  ended(error: QuireError | undefined): void;
}

/** After the end of the stream, all methods do nothing. */
export interface BrokerStream<Request> {
  /** The caller limits the messages that wait. `sent` is called when HTTP/2 has accepted the message. */
  send(message: Init<Request>, sent?: () => void): void;
  /**
   * Starts or stops reading. While reading is stopped, the flow control of HTTP/2 slows the other broker down on this
   * stream alone.
   */
  read(isWanted: boolean): void;
  halfClose(): void;
  cancel(): void;
}
