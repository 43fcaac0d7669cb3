/**
 * Keeps the first records of a child of a growth from a connection while its group waits for an ancestor. See "Growth"
 * in state/groups/README.md.
 *
 * A consumer without a group is not held. Nothing says whether it will read the parent, so any wait would be a guess,
 * and would stall the tools that read one partition or a range of offsets.
 */

import { hostOf } from "../../../../base/address.ts";
import { QuireError } from "../../../../base/errors.ts";
import type { ReplicaSetId } from "../../../../base/ids.ts";
import { ancestorsOf } from "../../../../base/topics/growth.ts";
import type { FetchedPartition, FetchTarget } from "../../../../core/broker/data-plane-port.ts";
import type { TopicInfo } from "../../../../core/cluster/view.ts";
import type { KafkaRouting } from "../../service/kafka-routing.ts";
import type { Claim } from "../../state/groups/child-waits.ts";
import { type Client, shortClientId, UNKNOWN_MS_MAX } from "../../state/groups/fetch-progress.ts";
import { partitionKey } from "../../state/groups/inspect-group.ts";
import type { KafkaCall } from "../server/api.ts";

export interface GrownTarget extends FetchTarget {
  /** The topic, if it has grown. */
  readonly grown: TopicInfo | undefined;
}

interface Held extends Pick<FetchedPartition, "range"> {
  readonly target: GrownTarget;
  readonly sinceMs: number;
  /** When a group last waited for it. */
  claimedMs: number;
  /** Whether the last check has let it pass. The next fetch reads it, and checks once more. */
  isDue: boolean;
}

/** Checks become rarer as a wait gets longer. */
const PAUSE_MS_MIN = 50;
const PAUSE_MS_MAX = 1_000;
const PAUSES_PER_WAIT = 4;
const NEVER = Number.NEGATIVE_INFINITY;

export class HeldFetches {
  readonly #routing: KafkaRouting;
  readonly #client: Client;
  readonly #notePosition: (partition: ReplicaSetId, offset: number) => void;
  #held = new Map<ReplicaSetId | undefined, Held>();
  #nextCheckMs = 0;

  constructor(routing: KafkaRouting, { clientId, caller, signal }: KafkaCall) {
    this.#routing = routing;
    this.#client = { clientId: shortClientId(clientId), clientHost: hostOf(caller.address) };
    this.#notePosition = routing.fetchCalls.positions.open(this.#client, signal);
  }

  /** The longest time for which a fetch may wait, so that the next one notices a release. */
  get waitMsMax(): number {
    const nowMs = this.#routing.clock.monotonicMs();
    let waitMs = Number.POSITIVE_INFINITY;
    for (const { sinceMs } of this.#held.values())
      waitMs = Math.min(waitMs, PAUSE_MS_MAX, Math.max(PAUSE_MS_MIN, (nowMs - sinceMs) / PAUSES_PER_WAIT));
    return waitMs;
  }

  /** Call it with all partitions of each fetch. Checks the held ones in the background. */
  begin(targets: readonly GrownTarget[]): void {
    const earlier = this.#held;
    this.#held = new Map();
    for (const target of targets) {
      const id = idOf(target);
      if (id === undefined) continue;
      if (target.partition < (target.grown?.growths?.at(-1)?.from ?? 0)) this.#notePosition(id, target.offset);
      const held = earlier.get(id);
      if (held?.target.offset === target.offset) this.#held.set(id, held);
    }
    const { clock } = this.#routing;
    const waiting = [...this.#held.values()].filter(({ isDue }) => !isDue);
    if (waiting.length === 0 || clock.monotonicMs() < this.#nextCheckMs) return;
    const nextCheckMs = clock.monotonicMs() + this.waitMsMax / 2;
    this.#nextCheckMs = Number.POSITIVE_INFINITY;
    void this.#check(waiting).then(() => {
      this.#nextCheckMs = nextCheckMs;
    });
  }

  /** Returns the offsets of a held partition, which must not be read, and otherwise undefined. */
  heldAt(target: GrownTarget): Pick<FetchedPartition, "range"> | undefined {
    const held = this.#held.get(idOf(target));
    return held?.isDue === false ? held : undefined;
  }

  /**
   * Returns the partitions whose records must be left out of the response. A consumer that begins after the first
   * record of a child has skipped or read all earlier records of its keys, so it is never held.
   */
  async withhold(
    targets: readonly GrownTarget[],
    outcomes: readonly (FetchedPartition | QuireError)[],
  ): Promise<ReadonlySet<GrownTarget>> {
    const { clock } = this.#routing;
    const beginning = new Map<GrownTarget, Held>();
    for (const [at, outcome] of outcomes.entries()) {
      const target = targets[at] as GrownTarget;
      if (outcome instanceof QuireError || !beginsChild(target, outcome)) continue;
      const fresh = { target, range: outcome.range, sinceMs: clock.monotonicMs(), claimedMs: NEVER, isDue: false };
      beginning.set(target, this.#held.get(idOf(target)) ?? fresh);
    }
    if (beginning.size > 0) await this.#check([...beginning.values()]);
    for (const [target, held] of beginning) {
      if (!held.isDue) this.#held.set(idOf(target), held);
      else {
        this.#held.delete(idOf(target));
        beginning.delete(target);
      }
    }
    return new Set(beginning.keys());
  }

  async #check(all: readonly Held[]): Promise<void> {
    const { fetchCalls, clock } = this.#routing;
    const { clientId, clientHost } = this.#client;
    const children = all.map(({ target: { topic, partition } }) => ({ topic, partition }));
    const { claims, isComplete } = await fetchCalls.findClaims(clientId, children);
    const nowMs = clock.monotonicMs();
    const byChild = Map.groupBy(claims, partitionKey);
    for (const held of all) {
      const ofChild = byChild.get(partitionKey(held.target)) ?? [];
      const likeliest = preferring(
        preferring(ofChild, (claim) => claim.clientHost === clientHost),
        (claim) => claim.isActive,
      );
      if (likeliest.some(({ waits }) => waits)) held.claimedMs = nowMs;
      const isIdentified = likeliest.some((claim) => claim.clientHost === clientHost && claim.isActive);
      const mayBeMissing = !isComplete && !isIdentified && nowMs - held.sinceMs < UNKNOWN_MS_MAX;
      // A member may go on fetching for a while after it has lost the child.
      const isFormerOwner = likeliest.length === 0 && nowMs - held.claimedMs < UNKNOWN_MS_MAX;
      held.isDue = !mayBeMissing && !isFormerOwner && likeliest.every(({ waits }) => !waits);
    }
  }
}

const idOf = ({ grown, partition }: GrownTarget): ReplicaSetId | undefined =>
  grown?.assignments[partition]?.replicaSetId;

const beginsChild = ({ grown, partition, offset }: GrownTarget, { range, nextOffset }: FetchedPartition): boolean =>
  grown !== undefined &&
  offset <= range.logStartOffset &&
  nextOffset > offset &&
  ancestorsOf(grown, partition).length > 0;

function preferring(claims: readonly Claim[], isPreferred: (claim: Claim) => boolean): readonly Claim[] {
  return claims.some(isPreferred) ? claims.filter(isPreferred) : claims;
}
