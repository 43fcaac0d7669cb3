import { Fifo } from "../../base/algorithms/fifo.ts";
import { KIB, MIB } from "../../base/limits.ts";
import { type EnvelopePart, encodePeerMessageInParts, type Piece } from "./peer-message-codec.ts";

const PIECE_BYTES = 256 * KIB;
/**
 * The size of the pieces whose arrival is not confirmed. An entry of another replica set waits behind at most this
 * much, however much the sockets buffer.
 */
const WINDOW_BYTES = MIB;
/** Leaders keep below this size (`ReplicationBudget.large`), unless their terms end while their entries wait here. */
const QUEUED_BYTES_MAX = 64 * MIB;

interface Waiting {
  readonly piece: Piece;
  readonly after: number;
}

/**
 * The appends with a large entry that wait for a bulk stream, cut into pieces. The pieces are slices of the entry, not
 * copies.
 *
 * Other envelopes pass between the pieces, and a heartbeat follows each one. A large record is cut only here. As one
 * batch and one entry, it needs no new state in logs, snapshots, retention, compaction or queue groups, and a change of
 * the leader cannot leave half of it behind.
 */
export class PieceQueue {
  readonly #waiting = new Fifo<Waiting>();
  /**
   * The total size of all pieces that were ever queued, the part of it that was sent or dropped, and the part of that
   * which the peer has confirmed.
   */
  pushedBytes = 0;
  dequeuedBytes = 0;
  confirmedBytes = 0;

  get bytes(): number {
    return this.pushedBytes - this.dequeuedBytes;
  }

  /**
   * Returns false if the queue is full.
   *
   * @param after the position in the stream's send queue that the append must not overtake, because a follower would
   *   reject it without the entries before it
   */
  push(item: EnvelopePart, after: number): boolean {
    if (this.bytes >= QUEUED_BYTES_MAX) return false;
    const parts = encodePeerMessageInParts({ envelopes: [item] });
    const messageBytes = parts.reduce((sum, { length }) => sum + length, 0);
    let offset = 0;
    for (const part of parts) {
      for (let at = 0; at < part.length; at += PIECE_BYTES) {
        const data = part.subarray(at, at + PIECE_BYTES);
        this.#waiting.push({ piece: { messageBytes, offset, data }, after });
        offset += data.length;
      }
    }
    this.pushedBytes += messageBytes;
    return true;
  }

  /** Returns the next piece, if the window has room and the send queue has reached its position. */
  take(queuePosition: number): Piece | undefined {
    const next = this.#waiting.at(0);
    if (next === undefined || next.after > queuePosition || this.dequeuedBytes - this.confirmedBytes >= WINDOW_BYTES)
      return undefined;
    this.#waiting.shift();
    this.dequeuedBytes += next.piece.data.length;
    return next.piece;
  }

  clear(): void {
    this.#waiting.clear();
    this.dequeuedBytes = this.pushedBytes;
  }
}
