import { decodePeerMessage } from "../../core/links/peer-message-codec.ts";
import { peerService } from "../../core/links/peer-service.ts";
import type { SimProcess } from "../kernel/sim-process.ts";
import type { ClientCall } from "./client-call.ts";
import type { NetworkContext } from "./link.ts";
import { type ServerCall, StreamServerCall } from "./server-call.ts";

/** The number of messages in a thousand that each fault affects. */
export interface MessageRates {
  readonly drop: number;
  readonly duplicate: number;
  readonly reorder: number;
  readonly replay: number;
}

export const noMessageFaults: MessageRates = { drop: 0, duplicate: 0, reorder: 0, replay: 0 };

const PATHS: ReadonlySet<string> = new Set([peerService.Bulk.path, peerService.Control.path]);
/** The delay of reordered and duplicated messages. */
const REORDER_DELAY_MS = { min: 0.1, max: 50 };
const REPLAY_DELAY_MS = { min: 500, max: 15_000 };
/** The total size of the copies that wait to be delivered. */
const COPIED_BYTES_MAX = 32 * 1024 * 1024;

/**
 * Drops, duplicates, reorders and replays single messages between brokers. Consensus must tolerate that by its terms
 * and log indexes, whatever the transport guarantees. Other messages rely on the order of their stream, so messages
 * with a Hello, leaderships, heartbeats or pieces of snapshots are not affected. A copy goes from the same process to
 * the same process, perhaps on a later connection.
 */
export class MessageFaults {
  rates: MessageRates = noMessageFaults;
  readonly #context: NetworkContext;
  /** By receiving process: the latest stream of each kind from each other process. */
  readonly #streams = new Map<
    SimProcess,
    { readonly path: string; readonly from: SimProcess; readonly call: StreamServerCall }[]
  >();
  #copiedBytes = 0;

  constructor(context: NetworkContext) {
    this.#context = context;
  }

  started(call: ServerCall): void {
    const from = call.endpoint.other?.process;
    if (!PATHS.has(call.path) || !(call instanceof StreamServerCall) || from === undefined) return;
    const to = call.endpoint.process;
    const others = (this.#streams.get(to) ?? []).filter((stream) => stream.path !== call.path || stream.from !== from);
    this.#streams.set(to, [...others, { path: call.path, from, call }]);
  }

  ended(call: ServerCall): void {
    if (!PATHS.has(call.path)) return;
    const to = call.endpoint.process;
    const left = (this.#streams.get(to) ?? []).filter((stream) => stream.call !== call);
    if (left.length === 0) this.#streams.delete(to);
    else this.#streams.set(to, left);
  }

  /** Removes the streams of a dead process, which does not end them itself. */
  forget(process: SimProcess): void {
    this.#streams.delete(process);
  }

  /** Applies a fault to a message, or none. Returns true if the caller must not send the message. */
  intercept(call: ClientCall, bytes: Buffer): boolean {
    const { drop, duplicate, reorder, replay } = this.rates;
    if (drop + duplicate + reorder + replay === 0 || !PATHS.has(call.path) || !isWholeEnvelopes(bytes)) return false;
    const draw = this.#context.random.below(1_000);
    if (draw < drop) {
      this.#context.count("messages dropped");
      return true;
    }
    if (draw < drop + reorder) {
      this.#context.count("messages reordered");
      this.#sendCopyLater(call, bytes, REORDER_DELAY_MS);
      return true;
    }
    if (draw < drop + reorder + duplicate) {
      this.#context.count("messages duplicated");
      this.#sendCopyLater(call, bytes, REORDER_DELAY_MS);
    } else if (draw < drop + reorder + duplicate + replay) {
      this.#context.count("messages replayed late");
      this.#sendCopyLater(call, bytes, REPLAY_DELAY_MS);
    }
    return false;
  }

  #sendCopyLater(call: ClientCall, bytes: Buffer, delay: { readonly min: number; readonly max: number }): void {
    const from = call.endpoint?.process;
    const to = call.endpoint?.other?.process;
    if (from === undefined || to === undefined || this.#copiedBytes + bytes.length > COPIED_BYTES_MAX) return;
    this.#copiedBytes += bytes.length;
    const copy = Buffer.from(bytes);
    this.#context.world.after(
      this.#context.draw(delay),
      "delayed message",
      () => {
        this.#copiedBytes -= copy.length;
        to.deliver(() => {
          const stream = this.#streams.get(to)?.find(({ path, from: sender }) => path === call.path && sender === from);
          if (stream?.call.hasHello === true) stream.call.inject(copy);
          else this.#context.count("delayed messages without a stream");
        });
      },
      call.endpoint?.other?.process.kernel,
    );
  }
}

function isWholeEnvelopes(bytes: Buffer): boolean {
  if (bytes.length === 0) return false;
  const { hello, leaderships, envelopes } = decodePeerMessage(bytes);
  if (hello !== undefined || leaderships !== undefined || envelopes.length === 0) return false;
  return envelopes.every(
    (envelope) => !("part" in envelope) || (envelope.partOffset === 0 && envelope.part.length === envelope.stateBytes),
  );
}
