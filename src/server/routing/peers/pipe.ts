import { ByteQueue } from "../../../base/algorithms/byte-queue.ts";
import type { BytePipe, OpenBytePipe } from "../../../base/byte-pipe.ts";
import { QuireError } from "../../../base/errors.ts";
import { KIB, lineLimits, MIB } from "../../../base/limits.ts";
import type { Clock, Timer } from "../../../base/ports.ts";
import { fromOutcome, type Outcome, toOutcome } from "../peer-outcome.ts";

/** One end of a stream: an ordered exchange of JSON values with one broker. After its end, both methods do nothing. */
export interface Line {
  send(value: unknown): void;
  /** The other side gets the error after all values that were sent. */
  close(why?: QuireError): void;
}

export interface LineEvents {
  receive(value: unknown): void;
  /**
   * Called once, unless this side closes the line first. The other side may have received any prefix of the sent
   * values.
   */
  ended(why: QuireError): void;
}

/** @throws QuireError to refuse the line */
export type AcceptLine = (kind: string, greeting: unknown, line: Line) => LineEvents;

type Note =
  | readonly [id: number, type: "open", greeting: unknown, kind: string]
  | readonly [id: number, type: "value", value: unknown]
  | readonly [id: number, type: "end", outcome: Outcome | null];

const CHUNK_BYTES = 64 * KIB;
/** The senders bound their requests and deliveries, so only a broker that has stopped reading reaches this. */
const WAITING_BYTES_MAX = 256 * MIB;
const NEWLINE = 0x0a;
const CLOSED = new QuireError("BROKER_UNREACHABLE", "the other broker has closed the line");

/**
 * Carries the lines that one broker has opened to another, or to itself. Each note is JSON and ends with a newline. An
 * empty note is a heartbeat.
 */
export class Pipe {
  readonly #clock: Clock;
  readonly #accept: AcceptLine;
  readonly #onClosed: () => void;
  readonly #bytes: BytePipe;
  readonly #heartbeats: Timer;
  readonly #lines = new Map<number, LineEvents>();
  readonly #received = new ByteQueue();
  #unsent = "";
  #waitingBytes = 0;
  #lastId = 0;
  /** Counts ticks and not time, so that a stall of this process does not condemn the other. */
  #silentTicks = 0;
  #idleTicks = 0;
  #isClosed = false;

  constructor(open: OpenBytePipe, clock: Clock, accept: AcceptLine, onClosed: () => void) {
    this.#clock = clock;
    this.#accept = accept;
    this.#onClosed = onClosed;
    this.#bytes = open({ receive: (bytes) => this.#receive(bytes), ended: (why) => this.close(why) });
    this.#heartbeats = clock.every(lineLimits.heartbeatMs, () => this.#tick());
  }

  open(kind: string, greeting: unknown, events: LineEvents): Line {
    const id = ++this.#lastId;
    this.#lines.set(id, events);
    this.#send([id, "open", greeting, kind]);
    return this.#line(id);
  }

  close(why: QuireError): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#heartbeats.cancel();
    this.#bytes.close();
    this.#onClosed();
    for (const id of this.#lines.keys()) this.#end(id, why);
  }

  #line(id: number): Line {
    return {
      send: (value) => void (this.#lines.has(id) && this.#send([id, "value", value])),
      close: (why) =>
        void (this.#lines.delete(id) && this.#send([id, "end", why === undefined ? null : toOutcome(why)])),
    };
  }

  #send(note: Note): void {
    this.#idleTicks = 0;
    this.#write(`${JSON.stringify(note)}\n`);
  }

  #write(text: string): void {
    if (this.#unsent === "") this.#clock.soon(() => this.#flush());
    this.#unsent += text;
  }

  #flush(): void {
    const bytes = Buffer.from(this.#unsent);
    this.#unsent = "";
    this.#waitingBytes += bytes.length;
    if (this.#waitingBytes > WAITING_BYTES_MAX) return this.#break(`has not read ${this.#waitingBytes} bytes`);
    for (let at = 0; at < bytes.length; at += CHUNK_BYTES) {
      const chunk = bytes.subarray(at, at + CHUNK_BYTES);
      this.#bytes.send(chunk, () => (this.#waitingBytes -= chunk.length));
    }
  }

  #receive(bytes: Buffer): void {
    this.#silentTicks = 0;
    const received = this.#received;
    const begun = received.length;
    const end = bytes.lastIndexOf(NEWLINE) + 1;
    received.push(bytes);
    if (received.length > WAITING_BYTES_MAX)
      return this.#break(`has sent a note of more than ${WAITING_BYTES_MAX} bytes`);
    if (end === 0) return;
    const text = received.take(begun + end).toString();
    for (const json of text.split("\n")) {
      if (json === "" || this.#isClosed) continue;
      const note = parseNote(json);
      if (note === undefined) this.#break("has sent a note that is no JSON list");
      else this.#handle(note);
    }
  }

  #handle(note: Note): void {
    const [id] = note;
    if (note[1] === "value") return this.#lines.get(id)?.receive(note[2]);
    if (note[1] === "end") return this.#end(id, note[2] === null ? CLOSED : (fromOutcome(note[2]) as QuireError));
    try {
      this.#lines.set(id, this.#accept(note[3], note[2], this.#line(id)));
    } catch (thrown) {
      this.#send([id, "end", toOutcome(thrown)]);
    }
  }

  #end(id: number, why: QuireError): void {
    const events = this.#lines.get(id);
    this.#lines.delete(id);
    events?.ended(why);
  }

  #tick(): void {
    const { silentHeartbeats } = lineLimits;
    if (++this.#silentTicks > silentHeartbeats) return this.#break(`has missed ${silentHeartbeats} heartbeats`);
    const isUnused = this.#lastId > 0 && this.#lines.size === 0 && ++this.#idleTicks > silentHeartbeats;
    if (isUnused) this.close(CLOSED);
    else this.#write("\n");
  }

  #break(problem: string): void {
    this.close(new QuireError("BROKER_UNREACHABLE", `the other broker ${problem}`));
  }
}

function parseNote(json: string): Note | undefined {
  try {
    const note: unknown = JSON.parse(json);
    return Array.isArray(note) ? (note as unknown as Note) : undefined;
  } catch {
    return undefined;
  }
}
