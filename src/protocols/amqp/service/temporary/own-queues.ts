import { authorsIn, joinAuthors } from "../../../../base/access/authors.ts";
import { QuireError } from "../../../../base/errors.ts";
import { onAbort } from "../../../../base/on-abort.ts";
import { mapInTurns } from "../../../../base/scheduler/long-lists.ts";
import type { Lane } from "../../../../base/scheduler/scheduler.ts";
import { temporaryLimits } from "../../model/amqp-limits.ts";
import { amqpQueueNotFound } from "../../model/amqp-refusals.ts";
import { pack, unpack } from "../../model/packed.ts";
import { tableBytes } from "../../model/table-codec.ts";
import type { AmqpQueueSpec } from "../../model/topology.ts";
import type { AmqpQueue } from "../amqp-queue.ts";
import type { TopologyCall } from "../topology-port.ts";
import type { Lease } from "./names/name-leases.ts";
import { keyOf, makeQueueName } from "./names/queue-names.ts";
import { MemoryQueue } from "./queue/memory-queue.ts";
import { packBinding, QueueBindings } from "./queue-bindings.ts";
import { Followers, type OwnerLink } from "./relay/followers.ts";
import type { DeleteOptions, Note, OwnerNotes, QueueAddress } from "./relay/notes.ts";
import type { TemporaryParts } from "./temporary-parts.ts";
import type { ExchangeBinding } from "./temporary-port.ts";

interface OwnQueue {
  readonly id: number;
  readonly queue: MemoryQueue;
  readonly bindings: QueueBindings;
  /** Undefined for a name that this broker has made. */
  readonly lease: Lease | undefined;
  stopListening?: () => void;
  /** Present from the deletion on. Resolves when all connected brokers know. */
  deleted?: Promise<void>;
}

interface Connection {
  /** A queue stays here until all connected brokers know of its deletion. */
  readonly queues: Set<OwnQueue>;
  readonly evict: (error: QuireError) => void;
}

/**
 * The queues that this broker owns, with their bindings. It is the only authority on them, and reports each change to
 * the other brokers.
 */
export class OwnQueues {
  readonly followers: Followers;
  readonly #parts: TemporaryParts;
  readonly #queues = new Map<string, OwnQueue>();
  readonly #connections = new Map<string, Connection>();
  readonly #bindingsByExchange = new Map<number, Map<ExchangeBinding, OwnQueue>>();
  readonly #countsByVhost = new Map<string, number>();
  #newestId = 0;
  #bindings = 0;
  #argumentBytes = 0;

  constructor(parts: TemporaryParts) {
    this.#parts = parts;
    this.followers = new Followers(parts.routing.clock);
  }

  find({ key, id }: QueueAddress): MemoryQueue | undefined {
    const own = this.#queues.get(key);
    return id === undefined || own?.id === id ? own?.queue : undefined;
  }

  all(): Iterable<Pick<OwnQueue, "id" | "queue" | "bindings">> {
    return this.#queues.values();
  }

  countIn(vhost: string): number {
    return this.#countsByVhost.get(vhost) ?? 0;
  }

  /**
   * Creates a temporary queue. The name must be free. Without a lease, this broker makes one. @throws QuireError
   * QUOTA_EXCEEDED
   */
  create(declared: AmqpQueueSpec, connection: TopologyCall["connection"], lease?: Lease): MemoryQueue {
    const { routing, stored, start, budget, sendLetters, feed } = this.#parts;
    const { vhost, durable, exclusive, autoDelete } = declared;
    const exclusiveTo = exclusive ? connection : undefined;
    if (exclusiveTo?.closed.aborted === true) throw new QuireError("CANCELLED", "the connection has closed");
    const id = this.#newestId + 1;
    const name =
      lease === undefined ? makeQueueName({ owner: routing.view.self, start, id }, routing.random) : declared.name;
    // The copy keeps no buffer of a socket alive.
    const spec = unpack(
      pack({ vhost, name, durable, exclusive, autoDelete, arguments: declared.arguments, ...authorsIn(declared) }),
    );
    const rules = stored.rulesOf(spec);
    checkRoom(this.#queues.size + 1, temporaryLimits.queues, "temporary queues");
    this.#takeArgumentBytes(spec);
    this.#newestId = id;
    const queue: MemoryQueue = new MemoryQueue({
      spec,
      rules,
      budget,
      clock: routing.clock,
      ownerConnection: exclusiveTo?.id,
      ownerNodeId: routing.view.self,
      sendLetters: (letters) => sendLetters(queue, letters),
      unused: () => this.#delete(own),
    });
    const own: OwnQueue = { id, queue, bindings: new QueueBindings(queue, feed), lease };
    this.#queues.set(keyOf(spec), own);
    this.#count(vhost, 1);
    if (exclusiveTo !== undefined) {
      own.stopListening = onAbort(exclusiveTo.closed, () => void this.#delete(own));
      this.#connections.get(exclusiveTo.id)?.queues.add(own);
    }
    this.followers.tell(queueNote(own));
    return queue;
  }

  async delete(queue: AmqpQueue, options: DeleteOptions): Promise<number> {
    const own = this.#ownOf(queue);
    if (own === undefined) return 0;
    const ready = own.queue.checkDeletion(options);
    await this.#delete(own);
    return ready;
  }

  async setBinding(queue: AmqpQueue, binding: ExchangeBinding, isBound: boolean): Promise<void> {
    const own = this.#ownOf(queue);
    if (own === undefined) throw amqpQueueNotFound(queue.spec);
    if (isBound) this.#bind(own, binding);
    await Promise.all([isBound ? undefined : this.#unbind(own, binding), this.followers.informed()]);
  }

  openConnection(id: string, evict: Connection["evict"]): { end(): Promise<void> } {
    const queues = new Set<OwnQueue>();
    this.#connections.set(id, { queues, evict });
    return {
      end: async () => {
        this.#connections.delete(id);
        await Promise.all(await mapInTurns(this.#lane, [...queues], (own) => this.#delete(own)));
      },
    };
  }

  /** Ends a queue whose name this broker has lost, and the connection that may use it as a lock. */
  evict(key: string, error: QuireError): void {
    const own = this.#queues.get(key);
    if (own === undefined) return;
    void this.#delete(own);
    this.#connectionOf(own)?.evict(error);
  }

  exchangeDeleted(exchangeId: number): void {
    const bindings = this.#bindingsByExchange.get(exchangeId);
    // They route nothing any more, so nobody needs to wait for this.
    if (bindings !== undefined) void this.#lane.each(bindings, ([binding, own]) => void this.#unbind(own, binding));
  }

  /** Follows any change of the cluster metadata. */
  changed(): void {
    const { stored } = this.#parts;
    for (const own of this.#queues.values()) if (!stored.hasVhost(own.queue.spec.vhost)) void this.#delete(own);
    // Each queue is matched with the pattern of each policy.
    if (this.#queues.size > 0)
      void this.#lane.each(this.#queues.values(), ({ queue }) => {
        queue.rules = stored.rulesOf(queue.spec);
      });
    for (const exchangeId of this.#bindingsByExchange.keys())
      if (stored.isExchangeDeleted(exchangeId)) this.exchangeDeleted(exchangeId);
  }

  /**
   * Sends the whole directory, and from now on each change. The follower ignores a change of a queue that it does not
   * know yet, and gets that queue in its later state.
   */
  async addFollower(link: OwnerLink): Promise<void> {
    link.tell({ kind: "begin", start: this.#parts.start });
    this.followers.add(link);
    await this.#lane.each(this.#queues.values(), (own) => {
      link.tell(queueNote(own));
      for (const binding of own.bindings.all()) link.tell(bindingNote(own, binding, true));
    });
    link.tell({ kind: "complete", newestId: this.#newestId });
  }

  async deleteAll(): Promise<void> {
    await Promise.all([...this.#queues.values()].map((own) => this.#delete(own)));
  }

  get #lane(): Lane {
    return this.#parts.routing.scheduler.of({});
  }

  #bind(own: OwnQueue, binding: ExchangeBinding): void {
    const known = own.bindings.find(binding);
    const authors = joinAuthors(known?.authors, binding.authors);
    if (known !== undefined && authors !== known.authors) {
      known.authors = authors;
      this.followers.tell(bindingNote(own, known, true));
    }
    if (known !== undefined || this.#parts.stored.isExchangeDeleted(binding.exchangeId)) return;
    checkRoom(this.#bindings + 1, temporaryLimits.bindings, "bindings of temporary queues");
    this.#takeArgumentBytes(binding);
    this.#bindings += 1;
    const note = bindingNote(own, binding, true);
    this.followers.tell(note);
    const siblings = this.#bindingsByExchange.getOrInsertComputed(binding.exchangeId, () => new Map());
    siblings.set(own.bindings.add(unpack(note.binding)), own);
  }

  #unbind(own: OwnQueue, like: ExchangeBinding): Promise<void> | undefined {
    const binding = own.bindings.find(like);
    if (binding === undefined) return undefined;
    const siblings = this.#bindingsByExchange.get(binding.exchangeId);
    siblings?.delete(binding);
    if (siblings?.size === 0) this.#bindingsByExchange.delete(binding.exchangeId);
    this.#bindings -= 1;
    this.#argumentBytes -= tableBytes(binding.arguments);
    // The deletion of a queue implies that of its bindings.
    if (this.#ownOf(own.queue) !== undefined) this.followers.tell(bindingNote(own, binding, false));
    return own.bindings.remove(binding, true);
  }

  #delete(own: OwnQueue): Promise<void> {
    const { id, queue, bindings, lease } = own;
    if (this.#ownOf(queue) === undefined) return own.deleted ?? Promise.resolve();
    this.#queues.delete(keyOf(queue.spec));
    this.#count(queue.spec.vhost, -1);
    this.#argumentBytes -= tableBytes(queue.spec.arguments);
    own.stopListening?.();
    this.followers.tell({ kind: "deleted", id });
    const unbound = [...bindings.all()].map((binding) => this.#unbind(own, binding));
    // No broker may still show this queue when another one gets its name.
    const released = this.followers.informed().then(() => lease?.release());
    own.deleted = Promise.all([released, ...unbound]).then(() => void this.#connectionOf(own)?.queues.delete(own));
    queue.end();
    return own.deleted;
  }

  #count(vhost: string, sign: 1 | -1): void {
    const count = this.countIn(vhost) + sign;
    if (count === 0) this.#countsByVhost.delete(vhost);
    else this.#countsByVhost.set(vhost, count);
  }

  #takeArgumentBytes(declared: Pick<AmqpQueueSpec, "arguments">): void {
    const bytes = this.#argumentBytes + tableBytes(declared.arguments);
    checkRoom(bytes, temporaryLimits.argumentBytes, "bytes in the arguments of temporary queues and their bindings");
    this.#argumentBytes = bytes;
  }

  #ownOf(queue: AmqpQueue): OwnQueue | undefined {
    const own = this.#queues.get(keyOf(queue.spec));
    return own?.queue === queue ? own : undefined;
  }

  #connectionOf({ queue }: OwnQueue): Connection | undefined {
    return queue.ownerConnection === undefined ? undefined : this.#connections.get(queue.ownerConnection);
  }
}

function checkRoom(needed: number, limit: number, what: string): void {
  if (needed <= limit) return;
  throw new QuireError(
    "QUOTA_EXCEEDED",
    `a broker holds at most ${limit} ${what}; delete some, or connect to another broker`,
    { details: { limit } },
  );
}

const queueNote = ({ id, queue }: OwnQueue): Note<OwnerNotes> => ({
  kind: "queue",
  id,
  spec: pack(queue.spec),
  ownerConnection: queue.ownerConnection,
});

const bindingNote = ({ id }: OwnQueue, binding: ExchangeBinding, isBound: boolean): Note<OwnerNotes, "bound"> => ({
  kind: "bound",
  id,
  binding: packBinding(binding),
  isBound,
});
