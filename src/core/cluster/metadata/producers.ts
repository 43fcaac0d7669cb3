import { hasReserve } from "../../../base/access/producer-owner.ts";
import { assert } from "../../../base/assert.ts";
import { QuireError } from "../../../base/errors.ts";
import { limits } from "../../../base/limits.ts";
import type { ProducerInfo } from "../view.ts";
import { type Applied, type ApplyContext, type MetadataSection, NO_CHANGE } from "./metadata-section.ts";
import { wasAppendedWith } from "./replayed-level.ts";

/**
 * The number of epochs that a named producer gets when it is initialized. If the producer gives up a batch, it
 * continues with the next of these epochs, without another request.
 */
export const EPOCHS_PER_INIT = 8_192;

interface ReserveProducerIds {
  readonly kind: "reserve-producer-ids";
  readonly count: number;
}

/**
 * Starts a new instance of a named producer. The producer keeps its id and gets higher epochs, which fence its former
 * instance.
 */
interface InitProducer {
  readonly kind: "init-producer";
  readonly name: string;
  /** The user who asks. */
  readonly owner?: string | undefined;
}

/** Dates the last use of named producers with the time of the command. Ids without a name are ignored. */
interface RecordProducerUse {
  readonly kind: "record-producer-use";
  readonly producerIds: readonly number[];
}

/** Forgets the names whose last use is dated before `usedBeforeMs`. */
interface ForgetProducerNames {
  readonly kind: "forget-producer-names";
  readonly usedBeforeMs: number;
}

export interface NamedProducer {
  readonly name: string;
  readonly producerId: number;
  /** The first epoch of the newest initialization. */
  readonly epoch: number;
  /**
   * The last recorded use, in cluster time. Undefined until a use is recorded at feature level 4; the name is not
   * forgotten before that.
   */
  readonly usedMs: number | undefined;
  /** The user who has first used the name. It only counts the names of each user, and grants nothing. */
  readonly owner?: string;
}

/** A row has no `usedMs` until a use is recorded. */
type NamedRow = readonly [name: string, producerId: number, epoch: number, usedMs?: number, owner?: string];

/**
 * The counter for producer ids, and the named producers. Names are part of the cluster metadata because every partition
 * leader must know the newest epoch of each name, and the metadata already reaches all of them. `ProducerNameExpiry`
 * removes unused names.
 */
export class Producers implements MetadataSection {
  #nextId = 1;
  readonly #byName = new Map<string, NamedProducer>();
  readonly #byId = new Map<number, NamedProducer>();

  readonly commands = {
    "reserve-producer-ids": ({ count }: ReserveProducerIds): Applied<ProducerInfo> => ({
      // The id of a producer without a name is used by one instance only, so that instance may use all epochs.
      result: { producerId: this.#reserve(count), epoch: 0, epochs: limits.sequenceMax },
      change: NO_CHANGE,
    }),
    "init-producer": (command: InitProducer, { sections, acceptedTimeMs }: ApplyContext): Applied<ProducerInfo> => ({
      result: this.#init(command, wasAppendedWith(sections, "datedProducerNames") ? acceptedTimeMs : undefined),
      change: NO_CHANGE,
    }),
    "record-producer-use": (
      { producerIds }: RecordProducerUse,
      { acceptedTimeMs }: ApplyContext,
    ): Applied<undefined> => {
      for (const producerId of producerIds) {
        const known = this.#byId.get(producerId);
        if (known !== undefined) this.#set({ ...known, usedMs: dateOfUse(known, acceptedTimeMs) });
      }
      return { result: undefined, change: NO_CHANGE };
    },
    "forget-producer-names": ({ usedBeforeMs }: ForgetProducerNames): Applied<readonly string[]> => {
      const unused = this.usedBefore(usedBeforeMs);
      for (const { name, producerId } of unused) {
        this.#byName.delete(name);
        this.#byId.delete(producerId);
      }
      return { result: unused.map(({ name }) => name), change: NO_CHANGE };
    },
  };

  /** The named producers, by id. */
  get named(): ReadonlyMap<number, NamedProducer> {
    return this.#byId;
  }

  isReserved(producerId: number): boolean {
    return producerId < this.#nextId;
  }

  /** Returns the named producers whose last use is dated before this time. */
  usedBefore(timeMs: number): readonly NamedProducer[] {
    return [...this.#byId.values()].filter(({ usedMs }) => usedMs !== undefined && usedMs < timeMs);
  }

  /** Returns the first epoch of a named producer's newest initialization; undefined for a producer without a name. */
  epochOf(producerId: number): number | undefined {
    return this.#byId.get(producerId)?.epoch;
  }

  save(): { readonly producers?: readonly [nextId: number, named: readonly NamedRow[]] } {
    return { producers: [this.#nextId, [...this.#byName.values()].map(rowOf)] };
  }

  /** Also accepts a snapshot from before idempotent producers existed, which lacks the field `producers`. */
  restore({ producers: [nextId, named] = [1, []] }: ReturnType<Producers["save"]>): void {
    this.#nextId = nextId;
    for (const [name, producerId, epoch, usedMs, owner] of named)
      this.#set({ name, producerId, epoch, usedMs, ...(owner !== undefined && { owner }) });
  }

  #reserve(count: number): number {
    const first = this.#nextId;
    this.#nextId += count;
    assert(Number.isSafeInteger(this.#nextId), "producer ids are not used up");
    return first;
  }

  #init({ name, owner }: InitProducer, nowMs: number | undefined): ProducerInfo {
    const known = this.#byName.get(name);
    if (known === undefined && !this.#hasRoomFor(owner)) {
      throw new QuireError(
        "QUOTA_EXCEEDED",
        `the cluster has ${this.#byName.size} named producers; ` +
          `the limit is ${limits.namedProducers}: use the same producer name in each run, or no name; ` +
          "the cluster forgets names that are unused for producers.expireMs",
        { details: { limit: limits.namedProducers } },
      );
    }
    const epoch = known === undefined ? 0 : known.epoch + EPOCHS_PER_INIT;
    if (epoch + EPOCHS_PER_INIT > limits.sequenceMax) {
      throw new QuireError(
        "QUOTA_EXCEEDED",
        `producer ${name} was initialized ${epoch / EPOCHS_PER_INIT} times and has no epochs left: use another name`,
        {
          details: { limit: limits.sequenceMax },
        },
      );
    }
    const producer = { producerId: known?.producerId ?? this.#reserve(1), epoch };
    // A snapshot has no owner for a name without a date.
    const first = owner !== undefined && nowMs !== undefined && { owner };
    this.#set({ ...(known ?? first), name, ...producer, usedMs: dateOfUse(known, nowMs) });
    return { ...producer, epochs: EPOCHS_PER_INIT };
  }

  #hasRoomFor(owner: string | undefined): boolean {
    const { size } = this.#byName;
    const limit = limits.namedProducers;
    if (size < limit) return true;
    return (
      owner !== undefined &&
      hasReserve({ size, owned: [...this.#byName.values()].filter((each) => each.owner === owner).length, limit })
    );
  }

  #set(producer: NamedProducer): void {
    this.#byName.set(producer.name, producer);
    this.#byId.set(producer.producerId, producer);
  }
}

/** The date never goes back, because a controller with a slow clock would otherwise let the name expire early. */
const dateOfUse = (known: NamedProducer | undefined, nowMs: number | undefined): number | undefined =>
  nowMs === undefined ? undefined : Math.max(known?.usedMs ?? 0, nowMs);

function rowOf({ name, producerId, epoch, usedMs, owner }: NamedProducer): NamedRow {
  if (usedMs === undefined) return [name, producerId, epoch];
  return owner === undefined ? [name, producerId, epoch, usedMs] : [name, producerId, epoch, usedMs, owner];
}
