import type { ReplicaSetId } from "../../../../base/ids.js";
import { KIB } from "../../../../base/limits.js";
import type { PageAnswer, PageRequest, RetainedCalls } from "./retained-calls.js";

const FILTERS_MAX = 256;
const FILTER_CHARS_MAX = 64 * KIB;

interface Batch {
  readonly requests: PageRequest[];
  readonly answers: Promise<readonly PageAnswer[]>;
  chars: number;
}

/** Joins the simultaneous requests for single MQTT topics, because a request costs far more than a lookup. */
export class Lookups {
  readonly #ask: RetainedCalls["lookup"];
  readonly #open = new Map<ReplicaSetId, Batch>();

  constructor(ask: RetainedCalls["lookup"]) {
    this.#ask = ask;
  }

  /** @throws QuireError */
  async page(source: ReplicaSetId, request: PageRequest): Promise<PageAnswer> {
    const batch = this.#open.get(source) ?? this.#begin(source);
    const at = batch.requests.push(request) - 1;
    batch.chars += request.filter?.length ?? 0;
    if (at + 1 === FILTERS_MAX || batch.chars >= FILTER_CHARS_MAX) this.#open.delete(source);
    // A deleted source has no answers.
    return (await batch.answers)[at] ?? { copies: [], next: undefined };
  }

  #begin(source: ReplicaSetId): Batch {
    const requests: PageRequest[] = [];
    const answers = Promise.resolve().then(() => {
      if (this.#open.get(source)?.requests === requests) this.#open.delete(source);
      return this.#ask(source, requests);
    });
    const batch = { requests, answers, chars: 0 };
    this.#open.set(source, batch);
    return batch;
  }
}
