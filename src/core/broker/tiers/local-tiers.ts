import { QuireError } from "../../../base/errors.ts";
import type { Timer } from "../../../base/ports.ts";
import type { BackgroundLane } from "../../../base/scheduler/scheduler.ts";
import { runSliced, type Sliced, visitEach } from "../../../base/scheduler/sliced.ts";
import type { Replica, WatchedReplicas } from "../../replica/replica-ports.ts";
import { DueReplicas } from "../partition/due-replicas.ts";
import { findState } from "../partition/partition-state.ts";
import { ReadOnlyReplica } from "./attach/read-only-replica.ts";
import { RecoveredReplica } from "./attach/recovered-replica.ts";
import { partitionFolder } from "./objects/object-names.ts";
import { Pages } from "./objects/pages.ts";
import type { OwnerServices } from "./owner/claims.ts";
import { type HistoryParts, TieredHistory } from "./read/history.ts";
import { ObjectReader } from "./read/object-reader.ts";
import type { History } from "./state/history-of.ts";
import { TierState } from "./state/tier-state.ts";
import { StoreKeeper } from "./store-keeper.ts";
import type { TierReport } from "./tiers-port.ts";
import type { TierServices } from "./upload/tier-services.ts";
import { TieredReplica } from "./upload/tiered-replica.ts";
import { Transfers } from "./upload/transfers.ts";

export interface LocalTiersOptions
  extends OwnerServices,
    Omit<TierServices, "claim" | "pages" | "transfers" | "stopped"> {
  /** A function, because the replicas are created after the tiers. */
  readonly replicas: () => WatchedReplicas;
  readonly lane: BackgroundLane;
  readonly isDiskLow: () => boolean;
  readonly periodMs: number;
}

/** Uploads that are this much later than planned have the highest debt. */
const OVERDUE_MS_MAX = 60_000;

/** The tiered partitions of one broker. */
export class LocalTiers {
  readonly services: TierServices;
  readonly reader: ObjectReader;
  readonly keeper: StoreKeeper;
  readonly #readOnly = new WeakMap<Replica, ReadOnlyReplica>();
  readonly #recovered = new WeakMap<Replica, RecoveredReplica>();
  readonly #historyParts: HistoryParts;
  readonly #histories = new WeakMap<Replica, History>();
  readonly #options: LocalTiersOptions;
  readonly #replicas = new WeakMap<Replica, TieredReplica>();
  readonly #stopped = new AbortController();
  #timer: Timer | undefined;
  #isTicking = false;

  constructor(options: LocalTiersOptions) {
    this.#options = options;
    this.keeper = new StoreKeeper(options);
    this.services = {
      ...options,
      claim: this.keeper.claim,
      pages: new Pages(options.store),
      transfers: new Transfers(options.clock, options.lane),
      stopped: this.#stopped.signal,
    };
    this.reader = new ObjectReader(options.store, options.settings.cacheBytes, options.clock);
    this.#historyParts = {
      pages: this.services.pages,
      reader: this.reader,
      folderOf: (replica) => this.#folderOf(replica),
      suspect: (replica, part) => this.#replicas.get(replica)?.leader?.checks.suspect(part),
      checkPlace: () => this.keeper.claim.checkPlace(),
      follow: (replica) => (this.#readOnlyOf(replica) ?? this.#recoveredOf(replica))?.follow(),
    };
  }

  start(): void {
    const { replicas, view, clock, lane, periodMs } = this.#options;
    const due = new DueReplicas({ replicas: replicas(), view });
    this.#timer = clock.every(periodMs, () => {
      // After a restart, the view has the settings of an old snapshot until it is ready.
      if (!view.ready || this.#isTicking) return;
      this.#isTicking = true;
      void runSliced(lane, this.#tick(due));
    });
  }

  stop(): void {
    this.#timer?.cancel();
    this.#stopped.abort();
    this.keeper.stop();
  }

  /** Undefined unless this broker leads the partition, and it is or was tiered. */
  reportOf(replica: Replica): TierReport | undefined {
    return this.#replicas.get(replica)?.leader?.report ?? this.#recovered.get(replica)?.report;
  }

  readonly historyOf = (replica: Replica): History => {
    return this.#histories.getOrInsertComputed(replica, () => new TieredHistory(replica, this.#historyParts));
  };

  #folderOf({ replicaSetId }: Replica): string {
    const found = this.#options.view.partitionOf(replicaSetId);
    if (found === undefined)
      throw new QuireError("NOT_READY", "this broker no longer knows the partition; try again", { retryAfterMs: 100 });
    return partitionFolder(found.topic.topicId, found.partition.partition);
  }

  #readOnlyOf(replica: Replica): ReadOnlyReplica | undefined {
    if (!this.#readOnly.has(replica) && this.#options.view.partitionOf(replica.replicaSetId)?.topic.isReadOnly) {
      this.#readOnly.set(
        replica,
        new ReadOnlyReplica({ services: this.services, replica, folder: this.#folderOf(replica) }),
      );
    }
    return this.#readOnly.get(replica);
  }

  #recoveredOf(replica: Replica): RecoveredReplica | undefined {
    const { formerIds } = this.#options;
    if (formerIds.length > 0 && !this.#recovered.has(replica)) {
      const recovery = { formerIds, checkPlace: () => this.keeper.claim.checkPlace() };
      this.#recovered.set(
        replica,
        new RecoveredReplica({ services: this.services, replica, folder: this.#folderOf(replica) }, recovery),
      );
    }
    return this.#recovered.get(replica);
  }

  /** Tiered partitions stay due, and the others are visited only when they change. */
  *#tick(due: DueReplicas): Sliced<void> {
    const { lane, settings, isDiskLow } = this.#options;
    if (!this.#stopped.signal.aborted) this.keeper.tick();
    this.services.transfers.releaseIdle();
    let debt = 0;
    yield* visitEach(due.take(), (replica) => {
      if (this.#stopped.signal.aborted || !this.#tickReplica(replica)) return;
      due.add(replica);
      const { lagMs = 0, failure } = this.reportOf(replica) ?? {};
      // More time does not help while the store fails.
      if (lagMs > 0 && failure === undefined)
        debt = Math.max(debt, isDiskLow() ? 1 : (lagMs - settings.uploadAfterMs) / OVERDUE_MS_MAX);
    });
    lane.owe(debt);
    this.#isTicking = false;
  }

  /** Returns whether the replica needs further ticks. */
  #tickReplica(replica: Replica): boolean {
    const { view, isDiskLow } = this.#options;
    if (!view.ready) return true;
    const found = view.partitionOf(replica.replicaSetId);
    if (found === undefined || replica.failure !== undefined) return false;
    const { topic } = found;
    const { partition } = found.partition;
    if (topic.isReadOnly) {
      this.#readOnlyOf(replica)?.tick();
      return true;
    }
    if (topic.settings.tiered === undefined && findState(replica, TierState)?.isEmpty !== false) return false;
    const recovered = this.#recoveredOf(replica);
    if (recovered?.isPending) {
      recovered.tick();
      return true;
    }
    const tiered = this.#replicas.getOrInsertComputed(
      replica,
      () => new TieredReplica({ services: this.services, replica, folder: this.#folderOf(replica) }),
    );
    tiered.tick(topic, partition, isDiskLow());
    return true;
  }
}
