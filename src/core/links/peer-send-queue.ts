import { limits, MIB } from "../../base/limits.ts";
import { bytesOfParts } from "../../wire/channel/parts-writer.ts";
import type { ReplicaEnvelope } from "../replica/replica-ports.ts";
import {
  type EnvelopePart,
  encodePeerMessageInParts,
  type LeadershipsMessage,
  type OutgoingMessage,
  partsOf,
} from "./peer-message-codec.ts";

/** The maximum total size of the parts in one message. A larger part has a message of its own. */
const MESSAGE_BYTES = limits.sharedMessageBytes;
/** The receiver decodes a message in one piece, and each envelope is work for it, however small. */
const MESSAGE_ENVELOPES_MAX = 1_024;
/**
 * While gRPC buffers this many bytes, further envelopes wait in the send queue, where `clear` can still drop them. The
 * buffered bytes are enough to keep the connection busy.
 */
const IN_FLIGHT_BYTES_MAX = 2 * MIB;

/**
 * Writes one message. Calls `taken` when the connection has accepted the message, which makes room for the next one.
 */
export type WriteMessage = (parts: readonly Uint8Array[], taken: () => void) => void;

type Status = Pick<OutgoingMessage, "diskRoom" | "diskHealth" | "links" | "wallMs" | "greeting">;

/**
 * The bounded send queue of one outgoing stream. It puts envelopes of many replica sets into one message.
 *
 * The queue keeps the order of the envelopes, because an answered heartbeat confirms a position in it. Replica sets
 * take turns before that, in the `ReplicationBudget`.
 */
export class PeerSendQueue {
  readonly #write: WriteMessage;
  readonly #bytesMax: number;
  #envelopes: EnvelopePart[] = [];
  #queuedBytes = 0;
  #pushedBytes = 0;
  #inFlightBytes = 0;
  /** Each waits until `dequeuedBytes` has reached its `afterBytes`. */
  readonly #leaderships: { readonly message: LeadershipsMessage; readonly afterBytes: number }[] = [];
  #status: Status | undefined;
  readonly #notes: string[] = [];
  #notesBytes = 0;

  constructor(bytesMax: number, write: WriteMessage) {
    this.#bytesMax = bytesMax;
    this.#write = write;
  }

  /** The approximate number of bytes that the connection has not yet accepted. */
  get bytes(): number {
    return this.#queuedBytes + this.#inFlightBytes;
  }

  /** The total size of all envelopes that were ever queued. */
  get pushedBytes(): number {
    return this.#pushedBytes;
  }

  /** The part of `pushedBytes` that was written or dropped. */
  get dequeuedBytes(): number {
    return this.#pushedBytes - this.#queuedBytes;
  }

  /**
   * Queues an envelope for the next `flush`. Returns false if the queue is full. The last envelope may exceed the
   * limit, because appends can keep a busy queue from ever having room for a large snapshot.
   */
  push(envelope: ReplicaEnvelope): boolean {
    if (this.bytes >= this.#bytesMax) return false;
    const envelopes = partsOf(envelope);
    let bytes = 0;
    for (const item of envelopes) bytes += item.bytes;
    for (const item of envelopes) this.#envelopes.push(item);
    this.#queuedBytes += bytes;
    this.#pushedBytes += bytes;
    return true;
  }

  /**
   * Queues leaderships, even if the queue is full, because they would not be sent again. They cannot accumulate for
   * long, because a stream whose peer does not answer is closed.
   *
   * The receiver handles the leaderships of a message before its envelopes. A resignation therefore travels in a later
   * message than the queued envelopes. Otherwise the leader's last heartbeat could put a follower to sleep for good.
   */
  pushLeaderships(message: LeadershipsMessage): void {
    const resigns = message.leaderships.some(({ leads }) => !leads);
    this.#leaderships.push({ message, afterBytes: resigns ? this.#pushedBytes : 0 });
  }

  /** Queues a note for the next `flush`. Returns false if too many wait. */
  pushNote(note: string): boolean {
    if (this.#notesBytes + note.length > MESSAGE_BYTES) return false;
    this.#notes.push(note);
    this.#notesBytes += note.length;
    return true;
  }

  /**
   * Queues a status, even if the queue is full. The queue keeps only one status, in which new values replace old ones.
   */
  pushStatus(status: Status): void {
    this.#status = { ...this.#status, ...status };
  }

  /**
   * Writes queued messages until `IN_FLIGHT_BYTES_MAX` is reached. Continues when the connection has accepted some of
   * them.
   */
  flush(): void {
    while (
      this.#inFlightBytes < IN_FLIGHT_BYTES_MAX &&
      (this.#envelopes.length + this.#leaderships.length + this.#notes.length > 0 || this.#status !== undefined)
    ) {
      const isDue = (this.#leaderships[0]?.afterBytes ?? 0) <= this.dequeuedBytes;
      const leaderships = isDue ? this.#leaderships.shift()?.message : undefined;
      const status = this.#status;
      this.#status = undefined;
      const notes = this.#notes.length === 0 ? undefined : this.#notes.splice(0);
      this.#notesBytes = 0;
      const parts = encodePeerMessageInParts({
        envelopes: this.#take(),
        notes,
        ...(leaderships && { leaderships }),
        ...status,
      });
      const bytes = bytesOfParts(parts);
      this.#inFlightBytes += bytes;
      this.#write(parts, () => {
        this.#inFlightBytes -= bytes;
        this.flush();
      });
    }
  }

  /** Drops the queued envelopes. */
  clear(): void {
    this.#envelopes = [];
    this.#queuedBytes = 0;
  }

  /**
   * Removes the parts of the next message from the queue. Uses `splice` instead of a read position, because a queue
   * that is never empty would otherwise keep all sent parts in memory.
   */
  #take(): EnvelopePart[] {
    let count = 0;
    let bytes = 0;
    for (const item of this.#envelopes) {
      if (count === MESSAGE_ENVELOPES_MAX || (bytes > 0 && bytes + item.bytes > MESSAGE_BYTES)) break;
      bytes += item.bytes;
      count += 1;
    }
    this.#queuedBytes -= bytes;
    return this.#envelopes.splice(0, count);
  }
}
