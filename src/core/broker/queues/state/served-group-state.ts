import { LazyMap } from "../../../../base/algorithms/lazy-map.ts";
import { unreachable } from "../../../../base/assert.ts";

export interface ConsumerTerms {
  readonly priority: number;
  readonly isExclusive: boolean;
}

/** The decision to delete a queue. */
export interface Closure {
  readonly ifEmpty: boolean;
  /** The number of ready messages at the decision. */
  readonly ready: number;
}

/** The steps of a group that serves a queue (`QueueGroupInfo.amqp`). */
export type ServedStep = {
  readonly group: number;
} /** Creates `GroupState.served`, like each of the other steps. */ & (
  | { readonly kind: "serve-amqp" }
  /** Refused if the new or a present consumer is exclusive. */
  | ({ readonly kind: "join"; readonly worker: string; readonly autoDelete?: true } & ConsumerTerms)
  | { readonly kind: "leave"; readonly worker: string }
  | ({ readonly kind: "horizon" } & Horizons)
  /** Final. */
  | { readonly kind: "close"; readonly closure: Closure }
);

/**
 * Offsets by `FinePriority`. A missing one is 0. An array, unless it has a demotion: an array would then consist of
 * hundreds of zeros.
 */
export type Horizon = Readonly<Record<number, number>>;

export interface Horizons {
  /** A leader may send the jobs before these offsets before their lease is committed. */
  readonly earlyBefore: Horizon;
  /** An earlier leader may have sent the jobs before these offsets. */
  readonly doubtfulBefore: Horizon;
}

export interface SavedServedGroup extends Horizons {
  readonly consumers: readonly (readonly [string, ConsumerTerms])[];
  readonly closure?: Closure;
  readonly endsWithoutConsumers?: true;
}

/**
 * The additional replicated state of a group that serves a queue. Every replica keeps it, whether or not its build has
 * the policy.
 */
export class ServedGroupState {
  /** By the id of the worker, in the order in which they have joined. */
  readonly consumers: LazyMap<string, ConsumerTerms>;
  horizons: Horizons;
  closure: Closure | undefined;
  /** Whether the queue is an auto-delete queue that has had a consumer. */
  endsWithoutConsumers: boolean;

  constructor(
    { consumers, closure, endsWithoutConsumers, ...horizons }: SavedServedGroup = {
      consumers: [],
      earlyBefore: [],
      doubtfulBefore: [],
    },
  ) {
    this.consumers = new LazyMap(consumers);
    this.horizons = horizons;
    this.closure = closure;
    this.endsWithoutConsumers = endsWithoutConsumers === true;
  }

  /** An exclusive consumer is the only one. */
  get hasExclusive(): boolean {
    return this.consumers.size === 1 && this.consumers.values().next().value?.isExclusive === true;
  }

  /** Returns false if the step is refused. */
  apply(step: ServedStep): boolean {
    switch (step.kind) {
      case "serve-amqp":
        return true;
      case "join":
        this.endsWithoutConsumers ||= step.autoDelete === true;
        return this.#join(step.worker, { priority: step.priority, isExclusive: step.isExclusive });
      case "leave":
        return this.consumers.delete(step.worker);
      case "horizon":
        this.horizons = { earlyBefore: step.earlyBefore, doubtfulBefore: step.doubtfulBefore };
        return true;
      case "close":
        this.closure ??= step.closure;
        return true;
      default:
        return unreachable(step);
    }
  }

  save(): SavedServedGroup {
    return {
      consumers: [...this.consumers],
      ...this.horizons,
      ...(this.closure && { closure: this.closure }),
      ...(this.endsWithoutConsumers && { endsWithoutConsumers: true }),
    };
  }

  #join(worker: string, terms: ConsumerTerms): boolean {
    if (this.consumers.has(worker)) return true;
    if (this.hasExclusive || (terms.isExclusive && this.consumers.size > 0)) return false;
    this.consumers.set(worker, terms);
    return true;
  }
}
