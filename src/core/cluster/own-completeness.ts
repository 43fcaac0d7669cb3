import type { NodeId } from "../../base/ids.ts";
import type { IncompleteReplica } from "./completeness.ts";
import type { CompletenessSurvey } from "./completeness-survey.ts";

export interface OwnCompletenessOptions {
  readonly self: NodeId;
  readonly survey: Pick<CompletenessSurvey, "ofCluster">;
  /** Says why this broker should get no requests; undefined if it should. */
  readonly notReady: () => string | undefined;
}

/**
 * Tells an orchestrator, such as Kubernetes, when this broker has caught up after its start, so that the next broker
 * may be restarted.
 *
 * Only the replicas of this broker count, and only until they have been complete once. Otherwise one broker that is
 * down, or a burst of records, would take healthy brokers out of service.
 */
export class OwnCompleteness {
  readonly #options: OwnCompletenessOptions;
  #hasCaughtUp = false;

  constructor(options: OwnCompletenessOptions) {
    this.#options = options;
  }

  /** Says why this broker has not caught up. Undefined if it is ready and has caught up. */
  async notCaughtUp(): Promise<string | undefined> {
    const { self, survey, notReady } = this.#options;
    const reason = notReady();
    if (reason !== undefined) {
      // A broker that is cut off falls behind like one that is stopped.
      this.#hasCaughtUp = false;
      return reason;
    }
    if (this.#hasCaughtUp) return undefined;
    const awaited = awaitedReplicas(self, (await survey.ofCluster()).incomplete);
    if (awaited.length === 0) {
      this.#hasCaughtUp = true;
      return undefined;
    }
    const conditions = [...new Set(awaited.map(({ condition }) => condition))].join(", ");
    return (
      `${awaited.length === 1 ? "1 replica of this broker is" : `${awaited.length} replicas of this broker are`} ` +
      `not complete yet (${conditions})`
    );
  }
}

/**
 * Leaves out replicas that may need a broker that is down. Waiting for them would stop the rolling restart that repairs
 * that broker.
 */
function awaitedReplicas(self: NodeId, incomplete: readonly IncompleteReplica[]): IncompleteReplica[] {
  const lackBroker = new Set(
    incomplete.filter(({ condition }) => condition === "down").map(({ replicaSetId }) => replicaSetId),
  );
  const isBlocked = ({ replicaSetId, condition }: IncompleteReplica): boolean =>
    lackBroker.has(replicaSetId) && (condition === "leaderless" || condition === "doubt");
  return incomplete.filter((replica) => replica.nodeId === self && !isBlocked(replica));
}
