import type { OpenBytePipe } from "../../../../../base/byte-pipe.ts";
import type { Clock } from "../../../../../base/ports.ts";
import { toOutcome } from "../../../../../server/routing/peer-outcome.ts";
import { amqpQueueNotFound } from "../../../model/amqp-refusals.ts";
import { unpack } from "../../../model/packed.ts";
import type { ListedChannels } from "../../listed-channels.ts";
import type { ListedConsumers } from "../../listed-consumers.ts";
import type { NameGrants } from "../names/name-grants.ts";
import type { NameLeases } from "../names/name-leases.ts";
import { nameOfKey } from "../names/queue-names.ts";
import type { OwnQueues } from "../own-queues.ts";
import type { MemoryQueue } from "../queue/memory-queue.ts";
import type { PackedMessage } from "../queue/packed-message.ts";
import type { OwnerLink } from "./followers.ts";
import { GuestSources } from "./guest-sources.ts";
import { Link, unknownNote } from "./link.ts";
import type { GuestNotes, Note, QueueAddress } from "./notes.ts";

export interface GuestSessionOptions {
  readonly clock: Clock;
  readonly own: OwnQueues;
  readonly consumers: ListedConsumers;
  readonly channels: ListedChannels;
  readonly grants: NameGrants;
  readonly leases: NameLeases;
  /** Finds a queue or a reply address. */
  find(address: QueueAddress): MemoryQueue | undefined;
  greeted(session: GuestSession): void;
  ended(session: GuestSession): void;
}

/** Answers the link that another broker has opened. */
export class GuestSession {
  readonly link: OwnerLink;
  /** Undefined until the first note. */
  hello: Note<GuestNotes, "hello"> | undefined;
  readonly #options: GuestSessionOptions;
  readonly #sources: GuestSources;
  #directorySent = Promise.resolve();

  constructor(options: GuestSessionOptions, pipe: OpenBytePipe) {
    this.#options = options;
    this.link = new Link(options.clock, pipe, {
      receive: (note, messages) => this.#answer(note, messages),
      drained: () => this.#sources.resume(),
      ended: () => {
        options.ended(this);
        options.own.followers.remove(this.link);
        this.#sources.end();
      },
    });
    this.#sources = new GuestSources(this.link);
  }

  #answer(note: Note<GuestNotes>, messages: readonly PackedMessage[]): unknown {
    const { own, grants, leases, find } = this.#options;
    switch (note.kind) {
      case "hello":
        this.hello = note;
        this.#options.greeted(this);
        if (note.lane === "queues") this.#directorySent = own.addFollower(this.link);
        return undefined;
      case "ping":
        // The answer tells the follower that its copy is complete.
        return this.#directorySent.then(() => own.followers.pinged(this.link));
      case "publish":
        return publish(find(note.queue), note, messages);
      case "consume":
        return this.#sources.consume(this.#queueOf(note), note);
      case "credit":
        return this.#sources.credit(note);
      case "cancel":
        return this.#sources.cancel(note);
      case "get":
        return this.#sources.get(this.#queueOf(note), note.source);
      case "settle":
        return this.#sources.settle(note.tags, note.disposition);
      case "count":
        return this.#queueOf(note).counts;
      case "countAll":
        return [...own.all()]
          .filter(({ queue }) => queue.spec.vhost === note.vhost)
          .map(({ id, queue }) => [id, queue.counts]);
      case "consumers":
        return this.#options.consumers.of(note.vhost);
      case "channels":
        return this.#options.channels.of(note.vhost);
      case "connections":
        return this.#options.channels.connections(note.ids);
      case "purge":
        return this.#queueOf(note).purge();
      case "touch":
        return this.#queueOf(note).touch();
      case "delete":
        return own.delete(this.#queueOf(note), note);
      case "bind":
        return own.setBinding(this.#queueOf(note), unpack(note.binding), note.isBound);
      case "claim":
        return grants.answer(note);
      case "collect":
        return leases.report(note.term);
      default:
        throw unknownNote(note);
    }
  }

  #queueOf(note: { readonly queue: QueueAddress }): MemoryQueue {
    const queue = this.#options.find(note.queue);
    if (queue === undefined) throw amqpQueueNotFound(nameOfKey(note.queue.key));
    return queue;
  }
}

function publish(
  queue: MemoryQueue | undefined,
  { delays }: Note<GuestNotes, "publish">,
  messages: readonly PackedMessage[],
): GuestNotes["publish"]["answer"] {
  return messages.flatMap((message, position) => {
    const refusal = queue?.accept(message, delays[position] ?? 0);
    return refusal === undefined ? [] : [[position, toOutcome(refusal)] as const];
  });
}
