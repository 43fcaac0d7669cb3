import type * as grpc from "@grpc/grpc-js";
import { QuireError } from "../../base/errors.ts";
import type { Clock, Timer } from "../../base/ports.ts";
import { connectionOf } from "../../wire/server/call-connection.ts";
import { readLargeMessages } from "../../wire/server/read-large-messages.ts";
import { toServiceError } from "../../wire/status.ts";
import { certifiedNodeIds } from "../../wire/tls/connection-security.ts";
import type { ReplicaEnvelope } from "../replica/replica-ports.ts";
import { decodePeerMessage, encodePeerMessage, type Hello, type IncomingMessage } from "./peer-message-codec.ts";
import type { StreamKind } from "./peer-service.ts";
import { PieceAssembler } from "./piece-assembler.ts";
import { SnapshotAssembler } from "./snapshot-assembler.ts";

const HEARTBEAT_ANSWER = Buffer.alloc(0);
/**
 * The maximum number of heartbeat answers that the connection has not yet accepted. While this many wait, further
 * heartbeats stay unanswered.
 */
const PENDING_ANSWERS_MAX = 32;

export type IncomingCall = grpc.ServerDuplexStream<Buffer, Uint8Array>;

/** The status that a peer reports about itself. A field is undefined if the message does not contain it. */
export type PeerStatus = Pick<
  IncomingMessage,
  "leaderships" | "diskRoom" | "diskHealth" | "links" | "wallMs" | "greeting" | "notes"
>;

export interface IncomingStreamOwner {
  /**
   * Called when the Hello of the peer arrives. Returns the Hello of this broker, or throws a QuireError to refuse the
   * stream.
   */
  onHello(stream: IncomingStream, hello: Hello): Hello;
  /** Called for each message after the Hello. A heartbeat has no envelopes and no status. */
  onMessage(stream: IncomingStream, envelopes: readonly ReplicaEnvelope[], status: PeerStatus): void;
  /** Called when the peer sends an invalid message. The stream then closes. */
  onMalformed(stream: IncomingStream, error: unknown): void;
  /** Called once when the stream has closed, for any reason. No other event follows. */
  onClosed(stream: IncomingStream): void;
}

/** A stream that another broker has opened. Answers heartbeats, and joins the parts of large snapshots and appends. */
export class IncomingStream {
  readonly kind: StreamKind;
  /** The Hello of the peer; undefined until it arrives. */
  hello: Hello | undefined;
  readonly #call: IncomingCall;
  readonly #owner: IncomingStreamOwner;
  readonly #handshake: Timer;
  #closed = false;
  #pendingAnswers = 0;
  readonly #snapshots = new SnapshotAssembler();
  readonly #pieces = new PieceAssembler();

  constructor(kind: StreamKind, call: IncomingCall, owner: IncomingStreamOwner, clock: Clock, handshakeMs: number) {
    this.kind = kind;
    this.#call = call;
    this.#owner = owner;
    this.#handshake = clock.after(handshakeMs, () =>
      this.refuse(new QuireError("DEADLINE", `no Hello arrived within ${handshakeMs} ms`)),
    );
    call.on("data", (bytes: Buffer) => this.#received(bytes));
    for (const event of ["cancelled", "end", "error", "close"]) call.on(event, () => this.#ended());
  }

  /** The node ids for which the certificate of the peer is valid; empty without TLS. */
  get certifiedNodeIds(): readonly number[] {
    return certifiedNodeIds(connectionOf(this.#call.metadata));
  }

  /** Sends an error to the peer and closes the stream. */
  refuse(error: QuireError): void {
    if (this.#closed) return;
    this.#call.emit("error", toServiceError(error));
    this.#ended();
  }

  #received(bytes: Buffer): void {
    if (this.#closed) return;
    let message: IncomingMessage;
    const envelopes: ReplicaEnvelope[] = [];
    try {
      message = decodePeerMessage(bytes);
      if ((message.hello === undefined) !== (this.hello !== undefined))
        throw new QuireError("INVALID_FIELD", "a stream has one Hello, which is its first message");
      const joined = message.piece && this.#pieces.accept(message.piece);
      for (const envelope of joined === undefined ? message.envelopes : decodePeerMessage(joined).envelopes) {
        const whole = "part" in envelope ? this.#snapshots.accept(envelope) : envelope;
        if (whole !== undefined) envelopes.push(whole);
      }
    } catch (thrown) {
      this.#owner.onMalformed(this, thrown);
      this.refuse(
        new QuireError("INVALID_FIELD", "a broker of this protocol version does not send these bytes", {
          cause: thrown,
        }),
      );
      return;
    }
    if (message.hello !== undefined) this.#receivedHello(message.hello);
    else this.#owner.onMessage(this, envelopes, message);
    if (bytes.length === 0) this.#answerHeartbeat();
  }

  #receivedHello(hello: Hello): void {
    this.#handshake.cancel();
    this.hello = hello;
    let answer: Hello;
    try {
      answer = this.#owner.onHello(this, hello);
    } catch (thrown) {
      if (!(thrown instanceof QuireError)) throw thrown;
      this.refuse(thrown);
      return;
    }
    if (this.#closed) return;
    if (this.kind === "bulk") readLargeMessages(this.#call);
    this.#call.write(encodePeerMessage({ hello: answer }));
  }

  #answerHeartbeat(): void {
    if (this.#closed || this.#pendingAnswers >= PENDING_ANSWERS_MAX) return;
    this.#pendingAnswers += 1;
    this.#call.write(HEARTBEAT_ANSWER, () => {
      this.#pendingAnswers -= 1;
    });
  }

  #ended(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#handshake.cancel();
    this.#call.end();
    this.#owner.onClosed(this);
  }
}
