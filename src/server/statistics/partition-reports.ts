import type { NodeId } from "../../base/ids.ts";
import type { Clock } from "../../base/ports.ts";
import { shownLeader } from "../../core/cluster/shown-leader.ts";
import type { ClusterView } from "../../core/cluster/view.ts";
import type { PartitionReport, PartitionsQuery } from "../../core/links/broker-report.ts";

export interface PartitionReportsOptions {
  readonly view: ClusterView;
  /** Requests the reports of a connected broker, which may be this one. */
  readonly ask: (broker: NodeId, query: PartitionsQuery) => Promise<readonly PartitionReport[]>;
  readonly clock: Clock;
}

interface Answer {
  readonly atMs: number;
  readonly reports: Promise<ReadonlyMap<number, PartitionReport>>;
}

const FRESH_MS = 1_000;
const ANSWERS_MAX = 100;

/**
 * Requests reports on single partitions from their leaders. Requests for the same partitions within a second share the
 * answer.
 */
export class PartitionReports {
  readonly #options: PartitionReportsOptions;
  /** The newest answer is the last one. */
  readonly #answers = new Map<string, Answer>();

  constructor(options: PartitionReportsOptions) {
    this.#options = options;
  }

  /** Returns the reports by partition number. Partitions whose leaders do not answer are left out. */
  async of(query: PartitionsQuery): Promise<ReadonlyMap<number, PartitionReport>> {
    const key = `${query.topic}/${query.first}/${query.count}`;
    const atMs = this.#options.clock.monotonicMs();
    for (const [old, answer] of this.#answers) {
      if (atMs - answer.atMs < FRESH_MS && this.#answers.size < ANSWERS_MAX) break;
      this.#answers.delete(old);
    }
    const known = this.#answers.get(key);
    if (known !== undefined) return known.reports;
    const reports = this.#collect(query);
    this.#answers.set(key, { atMs, reports });
    return reports;
  }

  async #collect(query: PartitionsQuery): Promise<ReadonlyMap<number, PartitionReport>> {
    const { view, ask } = this.#options;
    const leaders = new Set<NodeId>();
    for (const { replicaSetId } of view.topic(query.topic)?.assignments.slice(query.first, query.first + query.count) ??
      []) {
      const leader = shownLeader(view, replicaSetId);
      if (leader !== undefined) leaders.add(leader.nodeId);
    }
    const answers = await Promise.all([...leaders].map((nodeId) => ask(nodeId, query).catch(() => [])));
    return new Map(answers.flat().map((report) => [report.partition, report]));
  }
}
