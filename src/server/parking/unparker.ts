import { countdown, ownCall } from "../../base/call-context.ts";
import type { NodeId, ReplicaSetId } from "../../base/ids.ts";
import type { Timer } from "../../base/ports.ts";
import type { OwnLeaderships } from "../../core/cluster/own-leaderships.ts";
import { untilUnparked } from "../../core/cluster/until-unparked.ts";
import type { ViewChange } from "../../core/cluster/view.ts";
import { WorkQueue } from "../../core/cluster/work-queue.ts";
import { brokersOnly } from "../routing/needs.ts";
import type { AskBroker } from "../routing/peers/peer-call.ts";
import { basisOf } from "./parking-basis.ts";
import { LEAD_MS, type ParkingParts } from "./parking-parts.ts";

export interface UnparkerOptions extends ParkingParts {
  readonly ownLeaderships: OwnLeaderships;
  /** Opens a parked replica. Never rejects. */
  readonly open: (id: ReplicaSetId) => Promise<void>;
  readonly electionTimeoutMs: number;
}

/** The openings share their write to the database. */
const OPENINGS_MAX = 64;
/** The partitions that are opened at a time although no client waits for them. */
const CHORES_MAX = 32;
const CHECK_MS = 500;
const ASK_AGAIN_MS = 200;
const REQUEST_MS = 5_000;
const IDS_PER_REQUEST = 10_000;

/**
 * Announces the parked replicas of this broker, and opens them again: for a client, for another member, for work that
 * is due, and after a change of the metadata. The stand-in campaigns at once, and its pre-vote opens the other members.
 */
export class Unparker {
  readonly #options: UnparkerOptions;
  readonly #openings: WorkQueue<ReplicaSetId>;
  readonly #chores: WorkQueue<ReplicaSetId>;
  readonly #askToOpen: AskBroker<{ readonly ids: readonly ReplicaSetId[] }, null>;
  /** The parked replicas that campaign once they are open. */
  readonly #sought = new Set<ReplicaSetId>();
  /** The open replicas that are still announced as parked, and since when. Clients keep their broker until it leads. */
  readonly #electing = new Map<ReplicaSetId, number>();
  /** The partitions for which a stand-in was asked a moment ago, and the unsent requests. */
  readonly #asked = new Set<ReplicaSetId>();
  readonly #unsent = new Map<NodeId, ReplicaSetId[]>();
  /** A lower bound of the due times of all rows. It replaces a heap: the rows are scanned only when it has passed. */
  #dueMsMin = Number.POSITIVE_INFINITY;
  /** The version of the queue groups with which the rows were compared. */
  #checkedVersion: number | undefined;
  #timer: Timer | undefined;
  #state: "new" | "running" | "stopped" = "new";

  constructor(options: UnparkerOptions) {
    const { clock, replicas, peers } = options;
    this.#options = options;
    const pace = { clock, retryMsMin: 100, retryMsMax: 5_000 };
    this.#openings = new WorkQueue({ ...pace, concurrency: OPENINGS_MAX, run: (id) => this.#open(id) });
    this.#chores = new WorkQueue({ ...pace, concurrency: CHORES_MAX, run: (id) => this.#openForChore(id) });
    this.#askToOpen = peers.defineForBrokers({
      kind: "unpark",
      writes: false,
      needs: brokersOnly,
      answer: ({ ids }) => {
        for (const id of ids) this.#campaign(id);
        return null;
      },
    });
    replicas.parked.onNeeded = (id) => this.#openings.add(id);
  }

  /** Call it when this broker serves clients, because they are sent to the stand-ins. */
  start(): void {
    const { replicas, view } = this.#options;
    this.#state = "running";
    for (const { replicaSetId } of replicas.parked.all()) this.#announce(replicaSetId);
    replicas.parked.watch((id) => {
      this.#announce(id);
      this.#check(id);
    });
    view.watch((change) => this.#viewChanged(change));
    this.#viewChanged({ all: true, topics: new Set(), leaders: new Set() });
  }

  async stop(): Promise<void> {
    this.#state = "stopped";
    this.#timer?.cancel();
    await Promise.all([this.#openings.stop(), this.#chores.stop()]);
  }

  /** Begins an election in a parked partition. Call it for every partition whose leader is sought in vain. */
  seek(id: ReplicaSetId): void {
    const { view } = this.#options;
    const nodeId = view.standIn(id)?.nodeId ?? view.self;
    if (nodeId === view.self) this.#campaign(id);
    else this.#ask(nodeId, id);
  }

  #campaign(id: ReplicaSetId): void {
    if (this.#options.replicas.parked.get(id) === undefined || this.#sought.has(id)) return;
    this.#sought.add(id);
    this.#openings.add(id);
  }

  #ask(nodeId: NodeId, id: ReplicaSetId): void {
    const { clock } = this.#options;
    if (this.#asked.has(id)) return;
    if (this.#asked.size === 0) clock.after(ASK_AGAIN_MS, () => this.#asked.clear());
    this.#asked.add(id);
    const unsent = this.#unsent.get(nodeId);
    if (unsent !== undefined && unsent.length < IDS_PER_REQUEST) return void unsent.push(id);
    const ids = [id];
    this.#unsent.set(nodeId, ids);
    clock.soon(() => {
      if (this.#unsent.get(nodeId) === ids) this.#unsent.delete(nodeId);
      // Whoever needs the leader seeks it again.
      this.#askToOpen(nodeId, { ids }, ownCall(countdown(clock, REQUEST_MS))).catch(() => undefined);
    });
  }

  async #open(id: ReplicaSetId): Promise<"done" | "again"> {
    const { replicas, open } = this.#options;
    await open(id);
    if (replicas.parked.get(id) !== undefined) return "again";
    const replica = replicas.get(id);
    if (!this.#sought.delete(id) || replica === undefined) return "done";
    replicas.seekLeader(id);
    replicas.campaign(replica);
    return "done";
  }

  /** Lasts until the election has ended, so that chores do not crowd out the elections for which clients wait. */
  async #openForChore(id: ReplicaSetId): Promise<"done" | "again"> {
    const { view, replicas } = this.#options;
    if (replicas.parked.get(id) === undefined) return "done";
    await untilUnparked(this.#options, view.partitionOf(id)?.topic.name ?? "", [id]);
    // This replica may be the only one that is parked, or its stand-in may not have answered.
    if (replicas.parked.get(id) !== undefined) this.#openings.add(id);
    return "done";
  }

  #announce(id: ReplicaSetId): void {
    const { replicas, ownLeaderships, clock } = this.#options;
    const parking = replicas.parked.get(id)?.parking;
    this.#electing.delete(id);
    if (parking !== undefined) {
      ownLeaderships.parked(id, parking.term);
      this.#dueMsMin = Math.min(this.#dueMsMin, parking.dueMs ?? Number.POSITIVE_INFINITY);
    } else if (replicas.get(id) === undefined) ownLeaderships.unparked(id);
    else this.#electing.set(id, clock.monotonicMs());
    if (this.#state === "running") this.#timer ??= clock.every(CHECK_MS, () => this.#tick());
  }

  #tick(): void {
    const { replicas, view, ownLeaderships, clock, time, electionTimeoutMs } = this.#options;
    for (const [id, sinceMs] of this.#electing) {
      if (!view.isServed(id) && clock.monotonicMs() - sinceMs < 2 * electionTimeoutMs) continue;
      this.#electing.delete(id);
      ownLeaderships.unparked(id);
    }
    const soonMs = time.now().latestMs + LEAD_MS;
    if (soonMs >= this.#dueMsMin) this.#openDue(soonMs);
    if (replicas.parked.size + this.#electing.size > 0) return;
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #openDue(soonMs: number): void {
    this.#dueMsMin = Number.POSITIVE_INFINITY;
    for (const { replicaSetId, parking } of this.#options.replicas.parked.all()) {
      const { dueMs = Number.POSITIVE_INFINITY } = parking;
      if (dueMs <= soonMs) this.#chores.add(replicaSetId, "due");
      else this.#dueMsMin = Math.min(this.#dueMsMin, dueMs);
    }
  }

  #viewChanged({ all, topics, leaders }: ViewChange): void {
    const { view, queues, replicas, lane } = this.#options;
    const before = this.#checkedVersion;
    this.#checkedVersion = view.ready ? queues().version : undefined;
    if (replicas.parked.size === 0 || !view.ready || this.#state !== "running") return;
    const changes = all || before === undefined ? undefined : queues().changedSince(before);
    if (changes === undefined)
      return void lane.each([...replicas.parked.all()], (row) => this.#check(row.replicaSetId));
    for (const id of leaders) this.#check(id);
    for (const name of new Set([...topics, ...changes.map(({ topic }) => topic)]))
      for (const { replicaSetId } of view.topic(name)?.assignments ?? []) this.#check(replicaSetId);
  }

  /** Opens a parked replica if its metadata has changed, or if another member was parked in another term. */
  #check(id: ReplicaSetId): void {
    const { view, replicas } = this.#options;
    const parking = replicas.parked.get(id)?.parking;
    // The reconciler removes the replica of a deleted partition.
    const members = parking && view.ready ? view.partitionOf(id)?.partition.replicas : undefined;
    if (parking === undefined || members === undefined) return;
    const isAhead = ({ nodeId }: { readonly nodeId: NodeId }): boolean =>
      view.isAlive(nodeId) && (view.parked.termAt(nodeId, id) ?? 0) > parking.term;
    if (members.some(isAhead) || basisOf(this.#options, id) !== parking.basis) this.#chores.add(id, "changed");
  }
}
