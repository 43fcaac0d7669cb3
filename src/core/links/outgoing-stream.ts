import type * as grpc from "@grpc/grpc-js";
import { QuireError } from "../../base/errors.ts";
import { FEATURE_LEVEL_MIN } from "../../base/feature-level.ts";
import { limits, MIB } from "../../base/limits.ts";
import type { Clock, Timer } from "../../base/ports.ts";
import { isLarge } from "../../base/topics/size-limits.ts";
import { openBidi } from "../../wire/call.ts";
import { joiningWriter, partsWriter, type WriteParts } from "../../wire/channel/parts-writer.ts";
import { EXPECTED_NODE, ON_TLS_HANDSHAKE, peerChannelOptions } from "../../wire/channel-options.ts";
import { fromGrpcError } from "../../wire/status.ts";
import type { Channel, Dial } from "../../wire/transport.ts";
import { tooOldToLink } from "../cluster/formation/older-broker.ts";
import type { ReplicaEnvelope } from "../replica/replica-ports.ts";
import { frameOf } from "./envelope-codec.ts";
import {
  decodePeerMessage,
  type EnvelopePart,
  encodePeerMessageInParts,
  type Hello,
  PROTOCOL_VERSION,
  partsOf,
} from "./peer-message-codec.ts";
import { PeerSendQueue } from "./peer-send-queue.ts";
import { peerService, type StreamKind } from "./peer-service.ts";
import type { PeerTiming } from "./peer-timing.ts";
import { PieceQueue } from "./piece-queue.ts";

const SEND_QUEUE_BYTES_MAX: Readonly<Record<StreamKind, number>> = { bulk: 32 * MIB, control: 4 * MIB };
/** The maximum number of unanswered heartbeats. More of them would only fill the connection until the timeout. */
const UNANSWERED_HEARTBEATS_MAX = 32;
const HEARTBEAT = [Buffer.alloc(0)];
/** The slowest link for which a heartbeat gets more time. */
const BYTES_PER_MS_MIN = 25;

export interface OutgoingStreamOptions {
  readonly kind: StreamKind;
  readonly address: string;
  /** The Hello of this broker. The peer must answer as node `toNodeId` of the same cluster. */
  readonly hello: Hello;
  readonly dial: Dial;
  readonly clock: Clock;
  readonly timing: PeerTiming;
  /** The maximum time beyond `cutMs` for the answer to a heartbeat that waits behind envelopes. */
  readonly graceMsMax: number;
}

export interface OutgoingStreamEvents {
  /** Called when the peer answers with a valid Hello. */
  onOpen(): void;
  /** Called when the peer answers a heartbeat. */
  onReceived(): void;
  /** Called once when the stream closes, unless `close` was called. */
  onClosed(error: QuireError): void;
}

/** A stream to a peer, with a connection of its own. The constructor opens both. */
export class OutgoingStream {
  readonly sendQueue: PeerSendQueue;
  readonly #pieces = new PieceQueue();
  readonly #options: OutgoingStreamOptions;
  readonly #events: OutgoingStreamEvents;
  readonly #channel: Channel;
  readonly #call: grpc.ClientDuplexStream<Uint8Array, Buffer>;
  #writeParts: WriteParts;
  #handshake: Timer;
  #peer: Hello | undefined;
  #closed = false;
  /** The number of ticks since the last heartbeat. */
  #heartbeatTicks = 0;
  readonly #heartbeatTicksMax: number;
  /**
   * For each unanswered heartbeat, the total size of the envelopes and of the pieces before it. The answer confirms
   * that the peer has received them.
   */
  readonly #heartbeats: { readonly bytes: number; readonly pieceBytes: number }[] = [];
  #confirmedBytes = 0;
  #isConfirmationWanted = false;
  #hasTimedOut = false;
  /**
   * When the heartbeat timeout began: at the last answer, at the first unanswered heartbeat, or after a pause of this
   * process, whichever came last.
   */
  #answeredMs = 0;

  constructor(options: OutgoingStreamOptions, events: OutgoingStreamEvents) {
    this.#options = options;
    this.#events = events;
    const { heartbeatMs, bulkHeartbeatMs } = options.timing;
    this.#heartbeatTicksMax = options.kind === "control" ? 1 : Math.floor(bulkHeartbeatMs / heartbeatMs);
    this.#channel = options.dial(options.address, {
      ...peerChannelOptions,
      [EXPECTED_NODE]: options.hello.toNodeId,
      [ON_TLS_HANDSHAKE]: () => this.#extendHandshake(),
    });
    this.#call = openBidi(this.#channel, options.kind === "bulk" ? peerService.Bulk : peerService.Control);
    this.#writeParts = joiningWriter(this.#call);
    this.#call.on("data", (bytes: Buffer) => this.#received(bytes));
    this.#call.on("error", (error) => this.fail(fromGrpcError(error)));
    this.#call.on("end", () => this.fail(new QuireError("BROKER_UNREACHABLE", "the peer ended the stream")));
    this.sendQueue = new PeerSendQueue(SEND_QUEUE_BYTES_MAX[options.kind], (parts, taken) =>
      this.#write(parts, () => {
        taken();
        this.#sendPieces();
      }),
    );
    this.#handshake = this.#failAfter(options.timing.handshakeMs);
    this.#write(encodePeerMessageInParts({ hello: options.hello }), () => {});
  }

  /** The Hello of the peer; undefined before it arrives and after the stream has closed. */
  get peer(): Hello | undefined {
    return this.#closed ? undefined : this.#peer;
  }

  /** Whether the stream has closed because a heartbeat was not answered in time. */
  get hasTimedOut(): boolean {
    return this.#hasTimedOut;
  }

  /** The size of the large appends that wait. `sendQueue.bytes` does not include it. */
  get largeBytes(): number {
    return this.#pieces.bytes;
  }

  /** Queues an envelope for the next `flush`. Returns false if its queue is full. */
  push(envelope: ReplicaEnvelope): boolean {
    const { message } = envelope;
    const first = message.kind === "append" ? message.entries[0] : undefined;
    const isCut = first !== undefined && isLarge(frameOf(first.payload).body.length);
    return isCut
      ? this.#pieces.push(partsOf(envelope)[0] as EnvelopePart, this.sendQueue.pushedBytes)
      : this.sendQueue.push(envelope);
  }

  flush(): void {
    this.sendQueue.flush();
    this.#sendPieces();
  }

  /** Drops the queued envelopes. */
  clear(): void {
    this.sendQueue.clear();
    this.#pieces.clear();
  }

  /** See `Peers.trackTransit`. */
  trackTransit(withLarge: boolean): () => boolean {
    const bytes = this.sendQueue.pushedBytes;
    const pieceBytes = withLarge ? this.#pieces.pushedBytes : 0;
    const { clock, timing } = this.#options;
    let arrivedMs: number | undefined;
    return () => {
      if (this.#closed) return false;
      if (this.#confirmedBytes >= bytes && this.#pieces.confirmedBytes >= pieceBytes) {
        arrivedMs ??= clock.monotonicMs();
        return withLarge && clock.monotonicMs() - arrivedMs < timing.cutMs;
      }
      if ((this.#heartbeats.at(-1)?.bytes ?? this.#confirmedBytes) < bytes) this.#isConfirmationWanted = true;
      return true;
    };
  }

  /**
   * Sends a heartbeat if one is due, and closes the stream if the peer does not answer heartbeats. A busy stream needs
   * them too, because a broken connection accepts small messages for a long time.
   */
  tick(nowMs: number): void {
    if (this.#closed || this.#peer === undefined) return;
    const [oldest] = this.#heartbeats;
    const bytesAhead =
      oldest === undefined ? 0 : oldest.bytes - this.#confirmedBytes + oldest.pieceBytes - this.#pieces.confirmedBytes;
    const timeoutMs =
      this.#options.timing.cutMs + Math.min(this.#options.graceMsMax, Math.floor(bytesAhead / BYTES_PER_MS_MIN));
    if (this.#heartbeats.length > 0 && nowMs - this.#answeredMs > timeoutMs) {
      this.#hasTimedOut = true;
      this.fail(new QuireError("BROKER_UNREACHABLE", `the peer did not answer a heartbeat within ${timeoutMs} ms`));
      return;
    }
    if (
      (this.#isConfirmationWanted || this.#heartbeatTicks >= this.#heartbeatTicksMax) &&
      this.#heartbeats.length < UNANSWERED_HEARTBEATS_MAX
    ) {
      this.#sendHeartbeat(nowMs);
    }
    this.#heartbeatTicks += 1;
  }

  /**
   * Restarts the heartbeat timeout after a pause of this process, because no answer could be received during the pause.
   */
  restartTimeout(nowMs: number): void {
    this.#answeredMs = nowMs;
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#handshake.cancel();
    this.clear();
    this.#call.on("error", () => {});
    this.#call.cancel();
    this.#channel.close();
  }

  /** Closes the stream and passes the error to `onClosed`. */
  fail(error: QuireError): void {
    if (this.#closed) return;
    this.close();
    this.#events.onClosed(error);
  }

  /**
   * Adds the time for a TLS handshake, which a busy machine may not finish within `handshakeMs`, however often it
   * begins again. A peer that accepts no connection keeps the short limit, so a repaired network is noticed early.
   */
  #extendHandshake(): void {
    if (this.#closed || this.#peer !== undefined) return;
    this.#handshake.cancel();
    this.#handshake = this.#failAfter(limits.tlsHandshakeMs + this.#options.timing.handshakeMs);
  }

  #sendHeartbeat(nowMs: number): void {
    if (this.#heartbeats.length === 0) this.#answeredMs = nowMs;
    this.#heartbeats.push({ bytes: this.sendQueue.dequeuedBytes, pieceBytes: this.#pieces.dequeuedBytes });
    this.#isConfirmationWanted = false;
    this.#heartbeatTicks = 0;
    this.#write(HEARTBEAT, () => {});
  }

  /**
   * A heartbeat follows each piece. Its answer makes room for another piece, and shows that a slow connection works.
   */
  #sendPieces(): void {
    while (this.#heartbeats.length < UNANSWERED_HEARTBEATS_MAX) {
      const piece = this.#pieces.take(this.sendQueue.dequeuedBytes);
      if (piece === undefined) return;
      this.#write(encodePeerMessageInParts({ piece }), () => {});
      this.#sendHeartbeat(this.#options.clock.monotonicMs());
    }
  }

  #failAfter(ms: number): Timer {
    return this.#options.clock.after(ms, () =>
      this.fail(new QuireError("BROKER_UNREACHABLE", `the peer did not answer within ${ms} ms`)),
    );
  }

  #write(parts: readonly Uint8Array[], taken: () => void): void {
    if (this.#closed) return;
    this.#writeParts(parts, (error) => {
      if (error) this.fail(new QuireError("BROKER_UNREACHABLE", `a write to the peer failed: ${error.message}`));
      else if (!this.#closed) taken();
    });
  }

  #received(bytes: Buffer): void {
    if (this.#closed) return;
    if (this.#peer === undefined) {
      this.#receivedHello(bytes);
      return;
    }
    const answered = this.#heartbeats.shift();
    this.#confirmedBytes = answered?.bytes ?? this.#confirmedBytes;
    this.#pieces.confirmedBytes = answered?.pieceBytes ?? this.#pieces.confirmedBytes;
    this.#answeredMs = this.#options.clock.monotonicMs();
    this.#sendPieces();
    this.#events.onReceived();
  }

  #receivedHello(bytes: Buffer): void {
    let hello: Hello | undefined;
    try {
      hello = decodePeerMessage(bytes).hello;
      if (hello === undefined) throw new QuireError("INVALID_FIELD", "the first message of the peer is not a Hello");
      checkHello(hello, this.#options.hello.toNodeId, this.#options.hello.clusterId);
    } catch (thrown) {
      this.fail(
        thrown instanceof QuireError
          ? thrown
          : new QuireError("INVALID_FIELD", "the peer uses another protocol", { cause: thrown }),
      );
      return;
    }
    this.#handshake.cancel();
    this.#peer = hello;
    // The peer has answered the Hello, which is the only message so far.
    this.#writeParts = partsWriter(this.#call);
    this.#events.onOpen();
  }
}

/**
 * Checks the protocol version, the cluster and the node id in a Hello.
 *
 * @throws QuireError CLUSTER_MISMATCH, UNSUPPORTED
 */
export function checkHello(hello: Hello, nodeId: number, clusterId: string): void {
  if (hello.protocolVersion !== PROTOCOL_VERSION) {
    throw new QuireError(
      "UNSUPPORTED",
      `the peer uses protocol version ${hello.protocolVersion}, this broker ${PROTOCOL_VERSION}; ` +
        "run the same release on both",
      {
        details: { theirs: hello.protocolVersion, ours: PROTOCOL_VERSION },
      },
    );
  }
  if (hello.clusterId !== clusterId) {
    throw new QuireError(
      "CLUSTER_MISMATCH",
      `the peer belongs to cluster ${hello.clusterId}, this broker to ${clusterId}; check its address`,
      {
        details: { theirs: hello.clusterId, ours: clusterId },
      },
    );
  }
  if (hello.featureLevel < FEATURE_LEVEL_MIN)
    throw new QuireError("UNSUPPORTED", tooOldToLink(hello.nodeId, hello.featureLevel));
  if (hello.nodeId !== nodeId) {
    throw new QuireError(
      "CLUSTER_MISMATCH",
      `broker ${hello.nodeId} answered at the address of broker ${nodeId}; check the address`,
      {
        details: { theirs: hello.nodeId, expected: nodeId },
      },
    );
  }
}
