import { QuireError } from "../base/errors.ts";
import { METADATA_REPLICA_SET, type NodeId, type ReplicaSetId } from "../base/ids.ts";
import type { Clock } from "../base/ports.ts";
import type { Lane, Scheduler } from "../base/scheduler/scheduler.ts";
import { runSliced } from "../base/scheduler/sliced.ts";
import { type CompletenessReport, reportCompleteness } from "../core/cluster/completeness.ts";
import { CompletenessSurvey } from "../core/cluster/completeness-survey.ts";
import type { LocalView } from "../core/cluster/local-view.ts";
import type { MetadataMachine } from "../core/cluster/metadata/metadata-machine.ts";
import type { PeerClient } from "../core/links/peer-client.ts";
import { peerService } from "../core/links/peer-service.ts";
import type { ReplicaManager } from "../core/replica/replica-ports.ts";

export interface CompletenessReportsOptions {
  readonly view: LocalView;
  readonly machine: MetadataMachine;
  readonly host: ReplicaManager;
  readonly peerClient: PeerClient;
  readonly clock: Clock;
  readonly scheduler: Pick<Scheduler, "of">;
}

/**
 * The time limit for the report of another broker. A healthy broker answers much faster, because it reads only from
 * memory. If no report arrives in time, the condition of the broker's replicas is `unknown`.
 */
const REPORT_MS_MAX = 3_000;

/** Reports how complete the replicas of this broker are, and collects such reports from all brokers. */
export class CompletenessReports {
  readonly survey: CompletenessSurvey;
  readonly #options: CompletenessReportsOptions;
  /** Not background work, because a late report makes replicas `unknown`, and holds up a rolling restart. */
  readonly #lane: Pick<Lane, "each"> = { each: (items, visit) => this.#options.scheduler.of({}).each(items, visit) };

  constructor(options: CompletenessReportsOptions) {
    const { view, machine, clock } = options;
    this.#options = options;
    this.survey = new CompletenessSurvey({
      view,
      clock,
      lane: this.#lane,
      metadataVoters: () => machine.state.targetOf(METADATA_REPLICA_SET)?.voters.map(({ nodeId }) => nodeId) ?? [],
      report: async (from, ids) => (from === view.self ? this.report(ids) : this.#ask(from, ids)),
    });
  }

  /** Returns this broker's report on the replica sets in `ids`, or on all replica sets if `ids` is empty. */
  report(ids: readonly ReplicaSetId[]): Promise<CompletenessReport> {
    const { host, machine } = this.#options;
    return runSliced(this.#lane, reportCompleteness({ host, targetOf: (id) => machine.state.targetOf(id) }, ids));
  }

  /** Returns the number of open or parked replicas of a broker, which may be this one. */
  async countOpen(broker: NodeId): Promise<number> {
    const { view, host } = this.#options;
    return broker === view.self
      ? [...host.all()].length + (host.parked?.size ?? 0)
      : (await this.#ask(broker, [])).own.length;
  }

  async #ask(from: NodeId, ids: readonly ReplicaSetId[]): Promise<CompletenessReport> {
    const { view, peerClient } = this.#options;
    const address = view.broker(from)?.peerAddress;
    if (address === undefined)
      throw new QuireError("BROKER_UNREACHABLE", `broker ${from} no longer belongs to the cluster`);
    return await peerClient.call(address, peerService.ReportCompleteness, ids, {
      nodeId: from,
      timeoutMs: REPORT_MS_MAX,
    });
  }
}
