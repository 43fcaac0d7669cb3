import { QuireError } from "../../../base/errors.ts";
import { topicNotFound } from "../../../base/refusals.ts";
import { hasRetention } from "../../../base/topics/cleanup.ts";
import { ancestorsOf, descendantsOf, type Growth } from "../../../base/topics/growth.ts";
import type { ClusterView, TopicInfo } from "../../cluster/view.ts";
import type { Replica } from "../../replica/replica-ports.ts";
import type { CopyTarget } from "../copies/copies-port.ts";
import { findState } from "../partition/partition-state.ts";
import type { ServedPartitions } from "../partition/served-partitions.ts";
import { type Descendant, MovedKeys } from "./moved-keys.ts";
import { ALL_PASSED, type Passing, PassState } from "./pass-state.ts";
import { type KeyReading, readSuccessors, type SuccessorPage, type SuccessorQuery } from "./successors.ts";

export interface ProgressRequest extends CopyTarget {
  readonly asker: number;
}

export interface Progress {
  readonly cleanTo: number;
  /** For an asker that is a descendant: see `PassState.passings`. */
  readonly passings: readonly Passing[];
}

export type SuccessorRequest = CopyTarget & SuccessorQuery;

/** Requests to the leaders of other partitions, which answer with the methods of the same names in `Relatives`. */
export interface RelativeCalls {
  progress(requests: readonly ProgressRequest[]): Promise<(Progress | QuireError)[]>;
  successors(request: SuccessorRequest): Promise<SuccessorPage>;
}

export interface RelativesOptions extends KeyReading {
  readonly view: ClusterView;
  readonly partitions: ServedPartitions;
  readonly calls: RelativeCalls;
}

interface Grown {
  readonly topic: TopicInfo;
  readonly partition: number;
  readonly growths: readonly Growth[];
}

/**
 * What the leader of a compacted partition knows of the compaction of its ancestors and descendants. An old answer is
 * safe, because it only delays a removal.
 */
export class Relatives {
  readonly #options: RelativesOptions;
  readonly #answers = new WeakMap<Replica, Map<number, Progress>>();
  /** The descendants whose keys could not be read, with the query that has failed. */
  readonly #unreadable = new WeakMap<Replica, Map<number, SuccessorRequest>>();
  readonly #asking = new WeakSet<Replica>();

  constructor(options: RelativesOptions) {
    this.#options = options;
  }

  /** Asks the relatives that still matter. Never rejects with a `QuireError`. */
  async refresh(replica: Replica): Promise<void> {
    const grown = this.#grown(replica);
    if (grown === undefined || this.#asking.has(replica)) return;
    const { topic, partition: asker } = grown;
    const answers = this.#answers.getOrInsertComputed(replica, () => new Map<number, Progress>());
    const mayRemove =
      hasRetention(topic.settings) || (findState(replica, PassState)?.tombstonesTo(Number.POSITIVE_INFINITY) ?? 0) > 0;
    const requests = [
      ...(mayRemove ? ancestorsOf(topic, asker) : []).filter(
        ({ partition }) => answers.get(partition)?.passings.at(-1)?.to !== ALL_PASSED,
      ),
      ...this.descendants(replica),
    ].map(({ partition }) => ({ topic: topic.name, topicId: topic.topicId, partition, asker }));
    if (requests.length === 0) return;
    this.#asking.add(replica);
    try {
      for (const [at, answer] of (await this.#options.calls.progress(requests)).entries()) {
        const { partition } = requests[at] as ProgressRequest;
        if (!(answer instanceof QuireError)) answers.set(partition, answer);
        // The unread keys of a descendant that is down would make one useless pass due after another.
        else if (partition > asker) answers.delete(partition);
      }
      const failed = [...(this.#unreadable.get(replica)?.values() ?? [])];
      await Promise.all(failed.map((request) => this.#successorsFor(replica, { ...request, keysMax: 1 })));
    } catch (thrown) {
      if (!(thrown instanceof QuireError)) throw thrown;
    } finally {
      this.#asking.delete(replica);
    }
  }

  /** Returns the offset before which no record has had a predecessor in an ancestor since `timeMs`. */
  passedTo(replica: Replica, timeMs = Number.POSITIVE_INFINITY): number {
    const grown = this.#grown(replica);
    if (grown === undefined) return ALL_PASSED;
    return ancestorsOf(grown.topic, grown.partition).reduce((lowest, { partition }) => {
      const { passings = [] } = this.#answers.get(replica)?.get(partition) ?? {};
      return Math.min(lowest, passings.findLast(({ sinceMs }) => sinceMs <= timeMs)?.to ?? 0, passings.at(-1)?.to ?? 0);
    }, ALL_PASSED);
  }

  /** Returns the descendants that may still replace records of this partition, in the order of their fences. */
  descendants(replica: Replica): readonly Descendant[] {
    const grown = this.#grown(replica);
    if (grown === undefined) return [];
    return descendantsOf(grown.topic, grown.partition)
      .flatMap(({ partition, fence }) => {
        const passed = this.#passingsOf(replica, partition, fence).at(-1)?.to ?? 0;
        if (fence === null || passed === ALL_PASSED) return [];
        const isUnreadable = this.#unreadable.get(replica)?.has(partition) === true;
        const to = (isUnreadable ? undefined : this.#answers.get(replica)?.get(partition)?.cleanTo) ?? passed;
        // A descendant that has lost its end may have other records at the passed offsets.
        return { partition, fence, from: passed > to ? 0 : passed, to };
      })
      .sort((a, b) => a.fence - b.fence);
  }

  /** Returns undefined if a pass need not look at moved keys. */
  movedKeys(replica: Replica): MovedKeys | undefined {
    const grown = this.#grown(replica);
    const descendants = this.descendants(replica);
    if (grown === undefined || descendants.length === 0) return undefined;
    const { name: topic, topicId } = grown.topic;
    return new MovedKeys({
      ...this.#options,
      ...grown,
      descendants,
      recoveries: this.#options.view.recoveries,
      read: (partition, query) => this.#successorsFor(replica, { topic, topicId, partition, ...query }),
    });
  }

  /** @throws QuireError as `#served` */
  progress(request: ProgressRequest): Progress {
    const replica = this.#served(request);
    const grown = this.#grown(replica);
    const found = grown && ancestorsOf(grown.topic, request.asker).find((each) => each.partition === grown.partition);
    return {
      cleanTo: findState(replica, PassState)?.cleanTo ?? 0,
      passings: this.#passingsOf(replica, request.asker, found?.fence ?? null),
    };
  }

  /** @throws QuireError as `#served` and `readSuccessors` */
  async successors(request: SuccessorRequest): Promise<SuccessorPage> {
    const { partition } = request;
    const replica = this.#served(request);
    const origin = this.#grown(replica)?.growths.find(({ from, to }) => from <= partition && partition < to);
    if (origin === undefined) return { hashes: [], next: request.from };
    return await readSuccessors(this.#options, { replica, partition, origin }, request);
  }

  /**
   * Returns undefined if the descendant cannot answer, for example while its object store is down. Its keys then make
   * no pass due, until `refresh` has repeated the request with success.
   */
  async #successorsFor(replica: Replica, request: SuccessorRequest): Promise<SuccessorPage | undefined> {
    try {
      const page = await this.#options.calls.successors(request);
      this.#unreadable.get(replica)?.delete(request.partition);
      return page;
    } catch (thrown) {
      if (!(thrown instanceof QuireError)) throw thrown;
      this.#unreadable.getOrInsertComputed(replica, () => new Map()).set(request.partition, request);
      return undefined;
    }
  }

  /** @throws QuireError as `ServedPartitions.serving`; TOPIC_NOT_FOUND if the name belongs to another topic here */
  #served(at: CopyTarget): Replica {
    const { topic, replica } = this.#options.partitions.serving(at);
    if (topic.topicId !== at.topicId) throw topicNotFound(at.topic);
    return replica;
  }

  #grown({ replicaSetId }: Replica): Grown | undefined {
    const found = this.#options.view.partitionOf(replicaSetId);
    const growths = found?.topic.growths;
    return found && growths && { topic: found.topic, partition: found.partition.partition, growths };
  }

  /** An ancestor without records before the fence needs no pass. */
  #passingsOf(ancestor: Replica, descendant: number, fence: number | null): readonly Passing[] {
    return fence !== null && fence <= ancestor.logStartOffset
      ? [{ to: ALL_PASSED, sinceMs: 0 }]
      : (findState(ancestor, PassState)?.passings(descendant, this.#options.view.recoveries) ?? []);
  }
}
