import { unpack } from "../../../model/packed.ts";
import type { AmqpQueueSpec } from "../../../model/topology.ts";
import type { MadeName } from "../names/queue-names.ts";
import type { TemporaryBinding } from "../temporary-port.ts";
import type { Note, OwnerNotes } from "./notes.ts";
import type { RemoteQueue } from "./remote-queue.ts";

export type DirectoryNote = Note<OwnerNotes, "begin" | "complete" | "queue" | "deleted" | "bound">;
type CreateQueue = (declared: {
  readonly id: number;
  readonly spec: AmqpQueueSpec;
  readonly ownerConnection: string | undefined;
}) => RemoteQueue;

/**
 * This broker's copy of another broker's queues and bindings. A queue or a binding that outlives a broken link keeps
 * its object.
 */
export class DirectoryCopy {
  readonly #create: CreateQueue;
  readonly #byKey = new Map<string, RemoteQueue>();
  readonly #byId = new Map<number, RemoteQueue>();
  /** While the whole directory arrives: the former objects that it has not named yet. */
  readonly #unconfirmed = new Set<RemoteQueue | TemporaryBinding>();
  #start: string | undefined;
  #newestId = 0;
  /** Whether the present link has brought the whole directory. */
  isComplete = false;

  constructor(create: CreateQueue) {
    this.#create = create;
  }

  find(key: string): RemoteQueue | undefined {
    return this.#byKey.get(key);
  }

  get byId(): ReadonlyMap<number, RemoteQueue> {
    return this.#byId;
  }

  /** Whether a made name that is missing from this copy may belong to a queue that is newer than the copy. */
  mayLack({ start, id }: MadeName): boolean {
    return !this.isComplete || (start === this.#start && id > this.#newestId);
  }

  apply(note: DirectoryNote): void {
    if (note.kind === "begin") this.#begin(note.start);
    else if (note.kind === "complete") this.#complete(note.newestId);
    else if (note.kind === "queue") this.#addQueue(note);
    else if (note.kind === "bound") this.#setBinding(note);
    else this.#delete(note.id, false);
  }

  /** Ends all queues, because their owner has ended or is out of reach for too long. */
  forget(isInCharge: boolean): void {
    this.#unconfirmed.clear();
    for (const id of this.#byId.keys()) this.#delete(id, isInCharge);
  }

  #begin(start: string): void {
    if (start !== this.#start) this.forget(true);
    this.#start = start;
    for (const queue of this.#byId.values())
      for (const object of [queue, ...queue.bindings.all()]) this.#unconfirmed.add(object);
  }

  #complete(newestId: number): void {
    for (const [id, queue] of this.#byId) {
      for (const binding of queue.bindings.all())
        if (this.#unconfirmed.has(binding)) void queue.bindings.remove(binding, false);
      if (this.#unconfirmed.has(queue)) this.#delete(id, false);
      else queue.survived();
    }
    this.#unconfirmed.clear();
    this.#newestId = newestId;
    this.isComplete = true;
  }

  #addQueue({ id, spec, ownerConnection }: Note<OwnerNotes, "queue">): void {
    const queue = this.#byId.get(id) ?? this.#create({ id, spec: unpack(spec), ownerConnection });
    this.#unconfirmed.delete(queue);
    this.#byId.set(id, queue);
    this.#byKey.set(queue.address.key, queue);
    this.#newestId = id;
  }

  #setBinding({ id, binding: packed, isBound }: Note<OwnerNotes, "bound">): void {
    const binding = unpack(packed);
    const bindings = this.#byId.get(id)?.bindings;
    const known = bindings?.find(binding);
    if (known !== undefined) this.#unconfirmed.delete(known);
    if (known?.authors !== undefined) known.authors = binding.authors;
    if (isBound && known === undefined) bindings?.add(binding);
    if (!isBound && known !== undefined) void bindings?.remove(known, false);
  }

  #delete(id: number, isInCharge: boolean): void {
    const queue = this.#byId.get(id);
    if (queue === undefined) return;
    this.#byId.delete(id);
    if (this.#byKey.get(queue.address.key) === queue) this.#byKey.delete(queue.address.key);
    queue.bindings.removeAll(isInCharge);
    queue.deleted();
  }
}
