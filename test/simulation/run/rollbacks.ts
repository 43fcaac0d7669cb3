import { areRivals, findFork, type Sighting, type Timeline, withRun } from "../../../src/core/rollback/timeline.ts";
import { decodeValue } from "../../../src/core/storage/database/database-content.ts";
import type { RandomStream } from "../../../src/testing/kernel/random-stream.ts";
import type { DiskCopy, SimDisk } from "../disk/sim-disk.ts";
import type { BrokerKeeper } from "./broker-keeper.ts";
import type { ClusterSimulation } from "./cluster-simulation.ts";
import type { SimBroker } from "./sim-broker.ts";

const STEP_MS_MAX = 6_000;
/** Mixed runs are short. */
const MIXED_STEP_MS_MAX = 1_000;
const NEW_RUN = -1;

export interface Snapshot {
  readonly broker: SimBroker;
  readonly copy: DiskCopy;
  /** The timeline with which the broker would start from the copy. */
  readonly restored: Timeline;
}

/**
 * In half of the runs that may lose a disk, puts a whole data folder or only its databases back to a snapshot. It waits
 * until all other brokers have seen a later stamp, so nothing may be lost and all checks stay on.
 */
export class Rollbacks {
  readonly #simulation: ClusterSimulation;
  readonly #keeper: BrokerKeeper;
  readonly #random: RandomStream;
  #snapshot: Snapshot | undefined;
  #isOver = false;

  constructor(simulation: ClusterSimulation, keeper: BrokerKeeper) {
    this.#simulation = simulation;
    this.#keeper = keeper;
    this.#random = simulation.world.random("rollbacks");
  }

  start(): void {
    const { damagedDisksMax, operations, mix } = this.#simulation.plan;
    // A broker that joins later is no witness.
    if (damagedDisksMax > 0 && operations === undefined && (mix?.has("rollbacks") ?? this.#random.oneIn(2)))
      this.#stepLater();
  }

  end(): void {
    this.#isOver = true;
  }

  #stepLater(): void {
    const { world, plan } = this.#simulation;
    const stepMsMax = plan.mix === undefined ? STEP_MS_MAX : MIXED_STEP_MS_MAX;
    world.after(this.#random.between(1, stepMsMax) * plan.pace, "rollback", () => {
      if (this.#isOver) return;
      if (this.#snapshot === undefined) this.#takeSnapshot();
      else this.#restore(this.#snapshot);
      this.#stepLater();
    });
  }

  #takeSnapshot(): void {
    const { brokers, plan } = this.#simulation;
    const { damaged } = this.#keeper;
    const broker = this.#random.pick(damaged.size < plan.damagedDisksMax ? brokers : [...damaged]);
    this.#snapshot = broker && snapshotOf(broker);
  }

  #restore(snapshot: Snapshot): void {
    const { broker, copy } = snapshot;
    const { brokers, plan, observer, tally } = this.#simulation;
    const { damaged } = this.#keeper;
    const mayBeDamaged = damaged.has(broker) || damaged.size < plan.damagedDisksMax;
    if (!mayBeDamaged || broker.disk.wasWipedSince(copy)) this.#snapshot = undefined;
    if (this.#snapshot === undefined || !isWitnessed(snapshot, brokers)) return;
    this.#snapshot = undefined;
    damaged.add(broker);
    observer.diskDamaged(broker.machine);
    broker.process?.die();
    observer.diskWentBack(broker.machine, { isWitnessed: true });
    const isWhole = this.#random.oneIn(2);
    broker.disk.restore(isWhole ? copy : { ...broker.disk.copy(), databases: copy.databases });
    const kind = isWhole ? "folder goes back" : "databases go back";
    tally.faults[kind] = (tally.faults[kind] ?? 0) + 1;
    tally.protocol["rollback"] = (tally.protocol["rollback"] ?? 0) + 1;
  }
}

/** Returns undefined before the broker's first stamp. */
export function snapshotOf(broker: SimBroker): Snapshot | undefined {
  const stamps = stampsOn(broker.disk);
  if (stamps.length === 0) return undefined;
  const { own } = stamps.reduce((a, b) => (a.own.count > b.own.count ? a : b));
  return { broker, copy: broker.disk.copy(), restored: withRun(own, { id: NEW_RUN, from: own.count }) };
}

/** Whether all other brokers have saved a stamp that the snapshot lacks. */
export function isWitnessed({ broker, restored }: Snapshot, brokers: readonly SimBroker[]): boolean {
  const showsLoss = ({ seen: { [broker.nodeId]: seen } }: SavedStamp): boolean =>
    seen !== undefined && findFork(seen, restored)?.id === NEW_RUN;
  return brokers.every((other) => other === broker || stampsOn(other.disk).filter(showsLoss).length === 2);
}

/**
 * Whether two brokers have seen a third on different sides of a rollback, and its disk was wiped before they had its
 * verdict. They then refuse each other until an operator chooses a side.
 */
export function isSplitForGood(brokers: readonly SimBroker[]): boolean {
  const stamps = brokers.flatMap(({ disk }) => stampsOn(disk));
  return brokers.some(({ nodeId, disk }) => {
    const ownRuns = new Set(stampsOn(disk).flatMap(({ own }) => own.runs.map(({ id }) => id)));
    const ofWipedDisk = stamps
      .flatMap(({ seen }) => seen[nodeId] ?? [])
      .filter(({ runs }) => !runs.some(({ id }) => ownRuns.has(id)));
    return ofWipedDisk.some((one) => ofWipedDisk.some((other) => one !== other && areRivals(one, other)));
  });
}

interface SavedStamp {
  readonly own: Timeline;
  readonly seen: Readonly<Record<number, Sighting>>;
}

/** The stamps in the intact copies of a disk's database. */
function stampsOn(disk: SimDisk): SavedStamp[] {
  return ["/data/db", "/data/db-copy"]
    .flatMap((folder) => disk.databaseValues(folder, "value/stamp"))
    .flatMap((value) => decodeValue(value) ?? [])
    .map((bytes) => JSON.parse(bytes.toString()) as SavedStamp);
}
