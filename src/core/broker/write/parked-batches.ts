import { QuireError, toQuireError } from "../../../base/errors.ts";
import type { ReplicaSetId, Term } from "../../../base/ids.ts";
import { standsIn } from "../../cluster/shown-leader.ts";
import { untilUnparked } from "../../cluster/until-unparked.ts";
import type { ClusterView } from "../../cluster/view.ts";
import type { PreparedRequest, ProduceRequest, ProduceResult } from "../data-plane-port.ts";
import type { ProduceOptions } from "./produce-options.ts";

type Done = (outcome: ProduceResult | Error) => void;
type Next = { produce(request: PreparedRequest, done: Done): Term | undefined };
type Held = { readonly request: ProduceRequest; readonly done: Done; readonly next: Next };
type ParkedBatchesOptions = Pick<ProduceOptions, "inflight" | "clock"> & { readonly view: ClusterView };

/**
 * Holds the batches for a parked partition until it has a leader, in their order. A refusal would lose the records of
 * producers that do not retry, although no broker has failed.
 */
export class ParkedBatches {
  readonly #options: ParkedBatchesOptions;
  readonly #next: Next;
  readonly #waiting = new Map<ReplicaSetId, Held[]>();

  constructor(options: ParkedBatchesOptions, next: Next) {
    this.#options = options;
    this.#next = next;
  }

  get #mayHold(): boolean {
    return this.#options.view.hasParked === true || this.#waiting.size > 0;
  }

  /** Has the contract of `DataPlane.produce`. */
  produce(request: ProduceRequest, done: Done, next = this.#next): Term | undefined {
    const { view, inflight } = this.#options;
    const id = this.#mayHold ? view.partition(request)?.replicaSetId : undefined;
    if (id === undefined || !(this.#waiting.has(id) || standsIn(view, id))) return next.produce(request, done);
    inflight.take(request.batch.body.length);
    const known = this.#waiting.get(id);
    if (known !== undefined) return void known.push({ request, done, next });
    this.#waiting.set(id, [{ request, done, next }]);
    void Promise.resolve(untilUnparked(this.#options, request.topic, [id])).then(() => this.#release(id));
    return undefined;
  }

  /** After a refusal that its producer retries, the later batches are refused too, because they would overtake it. */
  #release(id: ReplicaSetId): void {
    const waitlist = this.#waiting.get(id) ?? [];
    this.#waiting.delete(id);
    let refusal: QuireError | undefined;
    for (const { request, done, next } of waitlist) {
      const answer: Done = (outcome) => {
        if (outcome instanceof QuireError && outcome.retry !== "never") refusal ??= outcome;
        done(outcome);
      };
      this.#options.inflight.give(request.batch.body.length);
      try {
        if (refusal === undefined) next.produce({ ...request, hasWaited: true }, answer);
        else done(refusal);
      } catch (thrown) {
        answer(toQuireError(thrown));
      }
    }
  }
}
