import type { QuireError } from "../../../../../base/errors.ts";
import type { NodeId } from "../../../../../base/ids.ts";
import type { Timer } from "../../../../../base/ports.ts";
import { notConnected } from "../../../../../base/refusals.ts";
import { temporaryLimits } from "../../../model/amqp-limits.ts";
import type { AmqpName } from "../../../model/topology.ts";
import { keyOf } from "../names/queue-names.ts";
import type { PackedMessage } from "../queue/packed-message.ts";
import { plainSpec } from "../reply-addresses.ts";
import type { TemporaryParts } from "../temporary-parts.ts";
import { Dialer, type GuestLink } from "./dialer.ts";
import { DirectoryCopy } from "./directory-copy.ts";
import { ignoreNoAnswer, unknownNote } from "./link.ts";
import type { Note, OwnerNotes } from "./notes.ts";
import { type QueueOwner, RemoteQueue } from "./remote-queue.ts";
import type { RemoteSource } from "./remote-source.ts";

/**
 * Another broker, as the owner of temporary queues. After a broken link its queues are in doubt, and refuse messages.
 * They return with the link, or are forgotten after the time of a lease.
 */
export class RemoteOwner implements QueueOwner {
  readonly nodeId: NodeId;
  readonly parts: TemporaryParts;
  readonly copy = new DirectoryCopy((declared) => new RemoteQueue(this, declared));
  readonly sources = new Map<number, RemoteSource>();
  readonly #dialer: Dialer;
  /** One object for each name within a turn, so that a route has each queue once. */
  readonly #guesses = new Map<string, RemoteQueue>();
  #lastSourceId = 0;
  #currentUntilMs = Number.NEGATIVE_INFINITY;
  #ping: Promise<void> | undefined;
  #doubt: Timer | undefined;
  #backlog: { readonly promise: Promise<void>; readonly resolve: () => void } | undefined;

  constructor(parts: TemporaryParts, nodeId: NodeId) {
    this.parts = parts;
    this.nodeId = nodeId;
    this.#dialer = new Dialer(
      parts.routing,
      { nodeId, lane: "queues" },
      {
        receive: (note, messages) => this.#receive(note, messages),
        ended: (error) => this.#ended(error),
        drained: () => this.#resume(),
      },
    );
  }

  get isInDoubt(): boolean {
    return this.#doubt !== undefined;
  }

  /** Whether the copy has every change that was confirmed until a time. */
  isCurrent(atMs: number): boolean {
    return atMs < this.#currentUntilMs;
  }

  connect(): GuestLink | undefined {
    return this.#dialer.connect();
  }

  newSourceId(): number {
    return ++this.#lastSourceId;
  }

  /** Returns a queue for a made name that the copy does not show. */
  guess(at: AmqpName): RemoteQueue {
    if (this.#guesses.size === 0) this.parts.routing.clock.soon(() => this.#guesses.clear());
    return this.#guesses.getOrInsertComputed(
      keyOf(at),
      () => new RemoteQueue(this, { id: undefined, spec: plainSpec(at), ownerConnection: undefined }),
    );
  }

  /**
   * Returns undefined if the copy has every change that was confirmed until `nowMs`, or the owner is not connected. See
   * `Followers`.
   */
  catchUp(nowMs: number, redials = 1): Promise<void> | undefined {
    if (nowMs < this.#currentUntilMs - temporaryLimits.currentMs + temporaryLimits.pingMs) return undefined;
    const link = this.connect();
    if (link === undefined) return undefined;
    this.#ping ??= this.refresh().then(() => {
      this.#ping = undefined;
    });
    if (this.isCurrent(nowMs)) return undefined;
    // A link may have been broken unnoticed for a long time, and a new one would work.
    return this.#ping.then(() =>
      this.#dialer.link === link
        ? this.catchUp(nowMs, redials)
        : redials > 0
          ? this.catchUp(nowMs, redials - 1)
          : undefined,
    );
  }

  /** Resolves when the copy has every change so far, or the link has ended. */
  async refresh(): Promise<void> {
    const sentMs = this.parts.routing.clock.monotonicMs();
    const link = this.connect();
    await link?.ask({ kind: "ping" }).catch(ignoreNoAnswer);
    if (link !== undefined && link === this.#dialer.link) this.#currentUntilMs = sentMs + temporaryLimits.currentMs;
  }

  backlog(): Promise<void> | undefined {
    if (this.#dialer.link?.isCongested !== true) return undefined;
    if (this.#backlog !== undefined) return this.#backlog.promise;
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#backlog = { promise, resolve };
    return promise;
  }

  close(): void {
    this.#dialer.close();
    this.#endDoubt();
    this.copy.forget(false);
  }

  #receive(note: Note<OwnerNotes>, [message]: readonly PackedMessage[]): void {
    switch (note.kind) {
      case "deliver":
        return this.sources.get(note.source)?.arrived(note, message as PackedMessage);
      case "sync":
        return;
      case "complete":
        this.#endDoubt();
        return this.copy.apply(note);
      case "begin":
      case "queue":
      case "deleted":
      case "bound":
        return this.copy.apply(note);
      default:
        throw unknownNote(note);
    }
  }

  #ended(error: QuireError): void {
    this.copy.isComplete = false;
    this.#currentUntilMs = Number.NEGATIVE_INFINITY;
    if (this.copy.byId.size > 0) this.#doubt ??= this.#startDoubt();
    this.#resume();
    for (const source of this.sources.values()) source.broke(error);
  }

  #startDoubt(): Timer {
    const { routing, leaseMs } = this.parts;
    const endMs = routing.clock.monotonicMs() + leaseMs;
    return routing.clock.every(temporaryLimits.redialMs, () => {
      if (routing.clock.monotonicMs() < endMs) return void this.connect();
      // A link that is coming up may have brought a part of the directory, which would then be missing.
      this.#dialer.link?.close(notConnected(this.nodeId));
      this.#endDoubt();
      // Without a controller, it is probably this broker that is cut off.
      this.copy.forget(routing.view.controller !== undefined);
    });
  }

  #endDoubt(): void {
    this.#doubt?.cancel();
    this.#doubt = undefined;
  }

  #resume(): void {
    this.#backlog?.resolve();
    this.#backlog = undefined;
  }
}
