import { addressProblem } from "../../base/address.ts";
import type { QuireError } from "../../base/errors.ts";
import type { Clock } from "../../base/ports.ts";
import { type IncomingCall, IncomingStream, type IncomingStreamOwner } from "./incoming-stream.ts";
import type { StreamKind } from "./peer-service.ts";

export interface CallersOptions {
  readonly nodeId: number;
  readonly onCall: (peerAddress: string) => void;
  readonly clock: Clock;
  readonly handshakeMs: number;
}

/**
 * Reports the brokers of running clusters that look for this broker before it belongs to a cluster. They call in a
 * probe, or try to open a link.
 */
export class Callers {
  readonly #options: CallersOptions;

  constructor(options: CallersOptions) {
    this.#options = options;
  }

  /** Ignores an invalid address, such as the empty one of an ordinary probe. */
  note(peerAddress: string): void {
    if (addressProblem(peerAddress, { portMin: 1 }) === undefined) this.#options.onCall(peerAddress);
  }

  /** Refuses the stream of a link after its Hello, which names the caller. */
  refuseStream(kind: StreamKind, call: IncomingCall, refusal: QuireError): void {
    const { nodeId, clock, handshakeMs } = this.#options;
    const ignore = (): void => undefined;
    const onHello: IncomingStreamOwner["onHello"] = (_stream, { toNodeId, peerAddress }) => {
      if (toNodeId === nodeId) this.note(peerAddress);
      throw refusal;
    };
    new IncomingStream(
      kind,
      call,
      { onHello, onMessage: ignore, onMalformed: ignore, onClosed: ignore },
      clock,
      handshakeMs,
    );
  }
}
