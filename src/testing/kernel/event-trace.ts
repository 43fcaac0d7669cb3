import { hashText } from "./hash.ts";
import { RingBuffer } from "./ring-buffer.ts";

export interface EventTraceOptions {
  /** How many of the last lines are kept for a report; 0 by default, which is fastest. */
  readonly linesMax?: number;
  /** Whether every event writes a line, and not only `log`. */
  readonly everyEvent?: boolean;
}

interface Line {
  readonly atMs: number;
  readonly actor: string;
  readonly text: string;
}

/**
 * The trace of a run: a hash over all events, which is the same in two runs of one seed, and the last lines in words.
 * The hash does not depend on the lines that `log` writes, so a replay that keeps lines has the hash of the original
 * run.
 */
export class EventTrace {
  readonly #everyEvent: boolean;
  readonly #lines: RingBuffer<Line> | undefined;
  /** Hashes of names, because a few names occur again and again. */
  readonly #names = new Map<string, number>();
  readonly #time = new Float64Array(1);
  readonly #timeWords = new Uint32Array(this.#time.buffer);
  #high = 0x243f6a88;
  #low = 0x85a308d3;

  constructor({ linesMax = 0, everyEvent = false }: EventTraceOptions = {}) {
    this.#lines = linesMax > 0 ? new RingBuffer(linesMax) : undefined;
    this.#everyEvent = everyEvent;
  }

  /** Whether `log` keeps lines. */
  get isReadable(): boolean {
    return this.#lines !== undefined;
  }

  /** Hash of everything so far, 16 hexadecimal digits. */
  get hash(): string {
    return [this.#high, this.#low].map((half) => (half >>> 0).toString(16).padStart(8, "0")).join("");
  }

  /** Adds an event to the hash when it starts. */
  event(atMs: number, actor: string, kind: string): void {
    this.mixTime(atMs);
    this.#mix(this.hashOf(actor));
    this.#mix(this.hashOf(kind));
    if (this.#everyEvent) this.#lines?.add({ atMs, actor, text: kind });
  }

  /** Adds details of the current event to the hash: positions, lengths, checksums. */
  detail(value: number, more?: number, evenMore?: number): void {
    this.#mix(value);
    if (more !== undefined) this.#mix(more);
    if (evenMore !== undefined) this.#mix(evenMore);
  }

  mixTime(atMs: number): void {
    this.#time[0] = atMs;
    this.#mix(this.#timeWords[0] ?? 0);
    this.#mix(this.#timeWords[1] ?? 0);
  }

  /** Writes a line, which is not part of the hash. A function is called only if lines are kept. */
  log(atMs: number, actor: string, text: string | (() => string)): void {
    this.#lines?.add({ atMs, actor, text: typeof text === "string" ? text : text() });
  }

  /** The last lines, oldest first. */
  lines(): string[] {
    return (this.#lines?.items() ?? []).map(
      ({ atMs, actor, text }) => `${atMs.toFixed(3).padStart(12)} ${actor.padEnd(10)} ${text}`,
    );
  }

  /** The hash of a name that occurs often, such as a path or an actor. */
  hashOf(name: string): number {
    let hash = this.#names.get(name);
    if (hash === undefined) {
      hash = hashText(name);
      this.#names.set(name, hash);
    }
    return hash;
  }

  #mix(value: number): void {
    const high = Math.imul(this.#high ^ value, 0x9e3779b1);
    this.#high = (high << 15) | (high >>> 17);
    const low = Math.imul((this.#low + value) ^ this.#high, 0x85ebca77);
    this.#low = low ^ (low >>> 13);
  }
}
