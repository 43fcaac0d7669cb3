/** The port for an ordered stream of bytes between two brokers. */
import type { QuireError } from "./errors.ts";

/** After the end of the pipe, both methods do nothing. */
export interface BytePipe {
  /** The caller limits the bytes that wait. `sent` is called when the connection has accepted them. */
  send(bytes: Buffer, sent: () => void): void;
  close(): void;
}

export interface BytePipeEvents {
  receive(bytes: Buffer): void;
  /**
   * Called once, unless this side closes the pipe first. The other broker may have received any prefix of the sent
   * bytes.
   */
  ended(error: QuireError): void;
}

/**
 * Opens a pipe, or starts to read one that another broker has opened. Never throws, and calls no event before it
 * returns.
 */
export type OpenBytePipe = (events: BytePipeEvents) => BytePipe;

/** The methods of `PeerService` that carry pipes. */
export type PipeRpc = "Relay" | "MqttPipe";
