import type { ReplicaSetId, Term } from "../../../base/ids.js";
import { standsIn } from "../../cluster/shown-leader.js";
import { untilUnparked } from "../../cluster/until-unparked.js";
import type { ClusterView } from "../../cluster/view.js";
import type { ProduceRequest, ProduceResult } from "../data-plane-port.js";
import type { ProduceOptions } from "./produce-options.js";

type Done = (outcome: ProduceResult | Error) => void;
type ParkedBatchesOptions = Pick<ProduceOptions, "inflight" | "clock"> & { readonly view: ClusterView };
type Write = () => Term | undefined;

/**
 * Holds the batches for a parked partition until it has a leader, in their order. A refusal would lose the records of
 * producers that do not retry, although no broker has failed.
 */
export class ParkedBatches {
  readonly #options: ParkedBatchesOptions;
  readonly #waiting = new Map<ReplicaSetId, (() => void)[]>();

  constructor(options: ParkedBatchesOptions) {
    this.#options = options;
  }

  get mayHold(): boolean {
    return this.#options.view.hasParked === true || this.#waiting.size > 0;
  }

  /** Calls `write` now or after the election. @throws QuireError THROTTLED */
  produce(request: ProduceRequest, done: Done, write: Write): Term | undefined {
    const { view, inflight } = this.#options;
    const id = view.partition(request)?.replicaSetId;
    if (id === undefined || !(this.#waiting.has(id) || standsIn(view, id))) return write();
    const bytes = request.batch.body.length;
    inflight.take(bytes);
    this.#waitlistOf(request.topic, id).push(() => {
      inflight.give(bytes);
      try {
        write();
      } catch (thrown) {
        done(thrown as Error);
      }
    });
    return undefined;
  }

  #waitlistOf(topic: string, id: ReplicaSetId): (() => void)[] {
    const known = this.#waiting.get(id);
    if (known !== undefined) return known;
    const waitlist: (() => void)[] = [];
    this.#waiting.set(id, waitlist);
    void Promise.resolve(untilUnparked(this.#options, topic, [id])).then(() => {
      this.#waiting.delete(id);
      for (const write of waitlist) write();
    });
    return waitlist;
  }
}
