import { ByteQueue } from "../../../../../base/algorithms/byte-queue.ts";
import { InFlightMap } from "../../../../../base/algorithms/in-flight-map.ts";
import { InvariantError } from "../../../../../base/assert.ts";
import type { BytePipe, OpenBytePipe } from "../../../../../base/byte-pipe.ts";
import { QuireError, toQuireError } from "../../../../../base/errors.ts";
import { NoAnswerError } from "../../../../../base/no-answer-error.ts";
import type { Clock } from "../../../../../base/ports.ts";
import { fromOutcome, type Outcome, toOutcome } from "../../../../../server/routing/peer-outcome.ts";
import { temporaryLimits } from "../../../model/amqp-limits.ts";
import type { PackedMessage } from "../queue/packed-message.ts";
import { type Frame, FrameReader, writeFrame } from "./frames.ts";
import type { Note, Protocol } from "./notes.ts";

export interface LinkEvents<In extends Protocol> {
  /** Called in the order of sending. Returns the answer or a promise of it, or throws a refusal. */
  receive(note: Note<In>, messages: readonly PackedMessage[]): unknown;
  /** Called once, also after `close`. */
  ended(error: QuireError): void;
  /** `isCongested` has become false. */
  drained?(): void;
}

const NO_MESSAGES: readonly PackedMessage[] = [];

/**
 * One end of a stream between two brokers. The notes of a turn of the event loop travel together. Nothing is ever sent
 * twice.
 */
export class Link<Out extends Protocol, In extends Protocol> {
  readonly #clock: Clock;
  readonly #events: LinkEvents<In>;
  readonly #pipe: BytePipe;
  readonly #reader = new FrameReader();
  readonly #unanswered = new InFlightMap<number, (outcome: unknown) => void>();
  #sendQueue = new ByteQueue();
  #lastId = 0;
  #inFlightBytes = 0;
  #isFlushDue = false;
  #failure: QuireError | undefined;

  constructor(clock: Clock, open: OpenBytePipe, events: LinkEvents<In>) {
    this.#clock = clock;
    this.#events = events;
    this.#pipe = open({ receive: (bytes) => this.#read(bytes), ended: (error) => this.close(error) });
  }

  get isCongested(): boolean {
    return this.#sendQueue.length >= temporaryLimits.backlogBytes;
  }

  /**
   * Whether further messages must be refused. One message for many queues could otherwise end the link, which all
   * clients share.
   */
  get isFull(): boolean {
    return this.#sendQueue.length >= temporaryLimits.refusalBytes;
  }

  tell(note: Note<Out>, messages = NO_MESSAGES): void {
    this.#send({ id: 0, content: note, messages });
  }

  /** @throws QuireError the refusal of the other broker, or a `NoAnswerError` if the link ends first */
  ask<Kind extends keyof Out>(
    note: { readonly kind: Kind } & Note<Out>,
    messages = NO_MESSAGES,
  ): Promise<Out[Kind]["answer"]> {
    return new Promise((resolve, reject) => {
      if (this.#failure !== undefined) return reject(new NoAnswerError(this.#failure, false));
      const id = ++this.#lastId;
      this.#unanswered.set(id, (outcome) => (outcome instanceof QuireError ? reject(outcome) : resolve(outcome)));
      this.#send({ id, content: note, messages });
    });
  }

  close(error: QuireError): void {
    if (this.#failure !== undefined) return;
    this.#failure = error;
    this.#sendQueue = new ByteQueue();
    this.#pipe.close();
    for (const done of this.#unanswered.values()) done(new NoAnswerError(error, true));
    this.#unanswered.clear();
    this.#events.ended(error);
  }

  #send(frame: Frame): void {
    if (this.#failure !== undefined) return;
    writeFrame(this.#sendQueue, frame);
    if (this.#isFlushDue) return;
    this.#isFlushDue = true;
    this.#clock.soon(() => {
      this.#isFlushDue = false;
      this.#flush();
    });
  }

  #flush(): void {
    const { chunkBytes, linkBytes } = temporaryLimits;
    if (this.#sendQueue.length > linkBytes)
      this.close(new QuireError("BROKER_UNREACHABLE", `more than ${linkBytes} bytes wait for the other broker`));
    const wasCongested = this.isCongested;
    while (this.#sendQueue.length > 0 && this.#inFlightBytes < 2 * chunkBytes) {
      const bytes = Math.min(this.#sendQueue.length, chunkBytes);
      this.#inFlightBytes += bytes;
      this.#pipe.send(this.#sendQueue.take(bytes), () => {
        this.#inFlightBytes -= bytes;
        this.#flush();
      });
    }
    if (wasCongested && !this.isCongested) this.#events.drained?.();
  }

  #read(bytes: Buffer): void {
    try {
      this.#reader.push(bytes);
      for (
        let frame = this.#reader.next();
        frame !== undefined && this.#failure === undefined;
        frame = this.#reader.next()
      )
        this.#receive(frame);
    } catch (thrown) {
      this.#fail(thrown);
    }
  }

  #receive({ id, content, messages }: Frame): void {
    if (id === 0) this.#events.receive(content as Note<In>, messages);
    else if (id > 0) this.#answer(id, content as Note<In>, messages).catch((thrown: unknown) => this.#fail(thrown));
    else {
      const done = this.#unanswered.get(-id);
      this.#unanswered.delete(-id);
      done?.(fromOutcome(content as Outcome));
    }
  }

  async #answer(id: number, note: Note<In>, messages: readonly PackedMessage[]): Promise<void> {
    let content: Outcome;
    try {
      content = { answer: await this.#events.receive(note, messages) };
    } catch (thrown) {
      content = toOutcome(thrown);
    }
    this.#send({ id: -id, content, messages: NO_MESSAGES });
  }

  /** A malformed note costs the link, and nothing else. */
  #fail(thrown: unknown): void {
    if (thrown instanceof InvariantError) throw thrown;
    this.close(toQuireError(thrown));
  }
}

/** For the `default` of a switch over notes. A broker of a later release may know more kinds. */
export const unknownNote = (note: never): QuireError =>
  new QuireError("UNSUPPORTED", `this broker does not know the note ${(note as { kind: string }).kind}`);

/** For `catch`: ignores the end of the link, which its `ended` event reports. */
export function ignoreNoAnswer(thrown: unknown): undefined {
  if (thrown instanceof NoAnswerError) return undefined;
  throw thrown;
}
