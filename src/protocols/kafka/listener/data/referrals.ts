import { FollowerPause } from "../../../../base/follower-pause.ts";
import type { ReplicaSetId } from "../../../../base/ids.ts";
import type { DataPlane, FetchTarget } from "../../../../core/broker/data-plane-port.ts";
import type { KafkaCall, KafkaEdge } from "../server/api.ts";

/** A connection that has met more partitions forgets them all, which costs each consumer one more referral. */
const PARTITIONS_MAX = 100_000;

const KAFKAJS_FETCH_VERSION_MAX = 11;

/**
 * Whether a consumer leaves a follower that fails. KafkaJS 2.2 keeps a referral for five minutes after any error, and
 * its check of offline replicas compares the leader's id, so it gets none. Its client id can be anything. It is the
 * common client that has an old Fetch and does not name its software.
 */
export const returnsToLeader = ({ version, namesSoftware }: KafkaCall): boolean =>
  namesSoftware || version > KAFKAJS_FETCH_VERSION_MAX;

interface Referred {
  readonly pause: FollowerPause;
  /** The offset with which the consumer was sent to the follower. Undefined after it has come back. */
  offset: number | undefined;
}

/**
 * Sends the consumer of one connection to the followers in its rack (KIP-392). Clients return to the leader after any
 * failure of a follower, and every five minutes. The leader then serves them for a while: it cannot see all reasons
 * for a failure, and a consumer that was sent away at once might never get a record.
 */
export class Referrals {
  readonly #edge: KafkaEdge;
  readonly #referred = new Map<ReplicaSetId, Referred>();

  constructor(edge: KafkaEdge) {
    this.#edge = edge;
  }

  /** Returns undefined if this broker must answer for the partition itself. */
  refer(target: FetchTarget): ReturnType<DataPlane["referral"]> {
    const { view, dataPlane, clock } = this.#edge.routing;
    const id = view.partition(target)?.replicaSetId;
    if (id === undefined) return undefined;
    const known = this.#referred.get(id);
    if (known?.offset !== undefined) {
      if (target.offset !== known.offset) known.pause.delivered();
      known.pause.failed(clock.monotonicMs());
      known.offset = undefined;
    }
    if (known !== undefined && clock.monotonicMs() < known.pause.untilMs) return undefined;
    const referral = dataPlane.referral(target);
    if (referral === undefined || this.#edge.addressOf(referral.follower) === undefined) return undefined;
    if (this.#referred.size >= PARTITIONS_MAX) this.#referred.clear();
    this.#referred.set(id, { pause: known?.pause ?? new FollowerPause(), offset: target.offset });
    return referral;
  }
}
