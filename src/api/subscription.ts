import { type QuireError, toQuireError } from "../base/errors.ts";
import type { NodeId, Offset, Term } from "../base/ids.ts";
import type { DataPlane, PartitionReader, Position, ReadTarget } from "../core/broker/data-plane-port.ts";
import type { SubscribeCount } from "./connections/subscribe-counts.ts";

/** The stream to which a subscription belongs. */
export interface SubscriptionHost {
  readonly dataPlane: Pick<DataPlane, "listOffset" | "reader">;
  /**
   * Called when the offset of the requested position is known. The batches from this offset on follow. A follower names
   * its `leader`.
   */
  started(subscription: Subscription, offset: Offset, term: Term, leader?: NodeId): void;
  /** Called when the subscription may have records to read. */
  runnable(subscription: Subscription): void;
  ended(subscription: Subscription, error: QuireError | undefined): void;
}

/**
 * One subscription of a stream. The steps of the client (add, seek, remove) run one after the other, and take effect
 * only between reads. After the Started message for a new position, the client therefore receives no more batches of
 * the old position.
 */
export class Subscription {
  readonly id: number;
  readonly at: ReadTarget;
  readonly #host: SubscriptionHost;
  /** Cancels a search by time when the subscription ends. Most subscriptions never need it. */
  #search: AbortController | undefined;
  #reader: PartitionReader | undefined;
  /** Resolves when all steps are complete. */
  #steps: Promise<void> = Promise.resolve();
  #stepsWaiting = 0;
  #reading: Promise<void> | undefined;
  #ended = false;
  /** Whether the subscription waits for its turn. Set by the stream. */
  isQueued = false;
  /** Whether the client knows that it has read all records. */
  isCaughtUpKnown = false;
  /** The credit that the subscription may still use. Set by the stream. */
  bytesLeft = Number.POSITIVE_INFINITY;
  /** Removes the subscription from the list of connections. Set by the stream. */
  unlist: (() => void) | undefined;
  /** Set by the stream. */
  count: SubscribeCount | undefined;
  /** Whether the client raises `bytesLeft` with grants. Set by the stream. */
  hasOwnCredit = false;

  constructor(host: SubscriptionHost, id: number, at: ReadTarget) {
    this.#host = host;
    this.id = id;
    this.at = at;
  }

  /** Whether the subscription is open, has a known position and bytes left, and has no step or read in progress. */
  get readable(): boolean {
    return (
      !this.#ended &&
      this.#reader !== undefined &&
      this.#stepsWaiting === 0 &&
      this.#reading === undefined &&
      this.bytesLeft > 0
    );
  }

  get position(): Offset | undefined {
    return this.#reader?.position;
  }

  /** Starts the subscription at a position, or moves it there. */
  seek(position: Position): Promise<void> {
    return this.#step(async () => {
      const { dataPlane } = this.#host;
      if (position.kind === "timestamp") this.#search ??= new AbortController();
      const { offset, term, leader } = await dataPlane.listOffset(this.at, position, this.#search?.signal);
      await this.#reading;
      if (this.#ended) return;
      if (this.#reader === undefined) {
        this.#reader = dataPlane.reader(this.at, offset);
        this.#reader.onReady(() => this.#host.runnable(this));
      } else this.#reader.seek(offset);
      this.isCaughtUpKnown = false;
      this.#host.started(this, offset, term, leader);
    });
  }

  remove(): Promise<void> {
    return this.#step(async () => {
      await this.#reading;
      this.end(undefined);
    });
  }

  /**
   * Reads the next batches, and passes them to `use` before the next step takes effect. Passes undefined if there are
   * no more records yet.
   */
  async read(bytesMax: number, use: (result: Awaited<ReturnType<PartitionReader["next"]>>) => void): Promise<void> {
    const reader = this.#reader;
    if (reader === undefined || this.#ended) return;
    const reading = reader.next(bytesMax).then(
      (result) => {
        if (!this.#ended && (result !== undefined || reader.waitsForStore !== true)) use(result);
      },
      (thrown: unknown) => this.end(toQuireError(thrown)),
    );
    this.#reading = reading;
    await reading;
    this.#reading = undefined;
  }

  end(error: QuireError | undefined): void {
    if (this.#ended) return;
    this.close();
    this.#host.ended(this, error);
  }

  /** Ends the subscription without a message to the client. */
  close(): void {
    this.#ended = true;
    this.#search?.abort();
    this.#reader?.close();
    this.unlist?.();
    this.count?.close();
  }

  #step(run: () => Promise<void>): Promise<void> {
    this.#stepsWaiting += 1;
    this.#steps = this.#steps.then(async () => {
      try {
        if (!this.#ended) await run();
      } catch (thrown) {
        this.end(toQuireError(thrown));
      } finally {
        this.#stepsWaiting -= 1;
      }
      if (this.readable) this.#host.runnable(this);
    });
    return this.#steps;
  }
}
