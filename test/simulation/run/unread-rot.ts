/** Rot in data that nobody reads, at the end of a run, and the verification cycle that must repair it. */
import type { LocalReplica } from "../../../src/core/replica/replica.ts";
import type { RandomStream } from "../../../src/testing/kernel/random-stream.ts";
import { damagedFilesOf, filesOf, storedEntriesOf } from "../checkers/stored-files.ts";
import { Violation } from "../checkers/violation.ts";
import type { ClusterSimulation } from "./cluster-simulation.ts";
import type { SimBroker } from "./sim-broker.ts";

interface Copy {
  readonly broker: SimBroker;
  readonly replica: LocalReplica;
  /** The log index after which all replicas of the set have the entries. */
  readonly sharedAfter: number;
}

interface RottenEntry {
  readonly replica: LocalReplica;
  readonly path: string;
  readonly endOffset: number;
}

/** Returns the flags of a run's brokers. In half of all runs, cycles follow each other during the faults. */
export function verificationFlags(random: RandomStream, pace: number): Record<string, string> {
  return { "verify-period-ms": random.oneIn(2) ? "0" : `${Math.round(random.between(2_000, 20_000) * pace)}` };
}

/**
 * Flips bits in a cluster that has settled. A quiet cluster has no readers, so all its replicas rot, each in other
 * entries. Otherwise a reader may find the damage and replace a log, so only one broker's replicas rot.
 */
export class UnreadRot {
  readonly #simulation: ClusterSimulation;
  readonly #isQuiet: boolean;
  readonly #copies: readonly Copy[];
  /** The cycle of each broker that begins after the damage. */
  readonly #cycles = new Map<SimBroker, number>();
  readonly #rotten: RottenEntry[] = [];

  constructor(simulation: ClusterSimulation, { isQuiet }: { readonly isQuiet: boolean }) {
    this.#simulation = simulation;
    this.#isQuiet = isQuiet;
    this.#copies = copiesOf(simulation.brokers);
  }

  /** Damages the disks, and asks each broker for a cycle. */
  async start(): Promise<void> {
    const { world, brokers, observer, tally } = this.#simulation;
    const random = world.random("unread rot");
    const running = brokers.filter(({ isRunning }) => isRunning);
    // The cycle may find that both databases of a broker are damaged. That broker then loses all its replicas.
    const only = running.find(({ machine }) => observer.areDatabasesDamaged(machine)) ?? random.pick(running);
    // Earlier damage that no read has found could be in the same entry as the new one.
    const isDamaged = ({ broker, replica }: Copy): boolean => damagedFilesOf(broker.disk, replica).length > 0;
    const taken = new Set<string>();
    const spared = new Set(this.#copies.filter(isDamaged).map(({ replica }) => replica.replicaSetId));
    for (const { broker, replica, sharedAfter } of this.#copies) {
      const { disk } = broker;
      if ((!this.#isQuiet && broker !== only) || spared.has(replica.replicaSetId)) continue;
      if (replica.configuration.voters.length < 2) continue;
      const keyOf = (index: number): string => `${replica.replicaSetId} ${index}`;
      const entry = random.pick(storedEntriesOf(disk, replica).filter(({ header }) => header.index > sharedAfter));
      const other = random.pick(filesOf(disk, replica).filter((path) => !path.endsWith(".log")));
      observer.diskDamaged(broker.machine);
      if (other !== undefined && random.oneIn(2)) disk.media.rot((path) => path === other);
      if (entry === undefined || taken.has(keyOf(entry.header.index))) continue;
      taken.add(keyOf(entry.header.index));
      disk.media.rotAt(entry.path, entry.position + random.below(entry.header.bytes));
      const { baseOffset, batch } = entry.header;
      this.#rotten.push({ replica, path: entry.path, endOffset: baseOffset + batch.recordCount });
      tally.faults["unread rot"] = (tally.faults["unread rot"] ?? 0) + 1;
    }
    await Promise.all(running.map((broker) => this.#request(broker)));
  }

  /** Whether all cycles have ended, and no broker knows of damage that a later attempt could repair. */
  get isOver(): boolean {
    return [...this.#cycles].every(([{ verification, disk }, cycle]) => {
      const hasEnded = (verification?.status?.last?.number ?? 0) >= cycle;
      return hasEnded && (verification?.damaged.length === 0 || disk.counts["unreadable-file"] !== undefined);
    });
  }

  /** @throws Violation */
  check(): void {
    const stopped = this.#copies.find(({ broker, replica }) => broker.replicas?.get(replica.replicaSetId) !== replica);
    if (this.#isQuiet && stopped !== undefined)
      throw violation("a verification stops no replica", stopped, "the replica was replaced");
    for (const copy of copiesOf(this.#simulation.brokers)) {
      const { broker, replica, sharedAfter } = copy;
      // Entries that the others have dropped cannot be repaired, and neither can a file that stays unreadable.
      const isDroppedSince = this.#copies.some(
        (former) => former.replica === replica && former.sharedAfter < sharedAfter,
      );
      const mayBeDropped = isDroppedSince || this.#wasDamagedBefore(broker);
      const isBeyondRepair = (path: string): boolean =>
        (path.endsWith(".log") && Number(path.slice(-24, -4)) <= sharedAfter && mayBeDropped) ||
        this.#mayBeGivenUp(replica, path) ||
        broker.disk.counts["unreadable-file"] !== undefined;
      const damaged = damagedFilesOf(broker.disk, replica).filter((path) => !isBeyondRepair(path));
      if (damaged.length > 0)
        throw violation("after a verification, every copy is intact", copy, `damaged: ${damaged.join(", ")}`);
    }
  }

  /** The repair of a trimmed entry is tried only once, and the other copy may be behind its own damage just then. */
  #mayBeGivenUp(replica: LocalReplica, path: string): boolean {
    const ofSet = this.#rotten.filter((entry) => entry.replica.replicaSetId === replica.replicaSetId);
    const own = ofSet.find((entry) => entry.replica === replica && entry.path === path);
    const { logStartOffset } = replica;
    return own !== undefined && ofSet.length > 1 && logStartOffset > 0 && own.endOffset <= logStartOffset;
  }

  #wasDamagedBefore(broker: SimBroker): boolean {
    return this.#simulation.damagedBrokers.has(broker);
  }

  #request(broker: SimBroker): Promise<void> {
    return new Promise((resolve, reject) =>
      broker.process?.deliver(() =>
        broker.verification?.request().then((cycle) => {
          this.#cycles.set(broker, cycle);
          resolve();
        }, reject),
      ),
    );
  }
}

/** Leaves out small logs. After a rollback of their database, they may have a folder that is no longer in use. */
function copiesOf(brokers: readonly SimBroker[]): Copy[] {
  const hasFiles = ({ log }: LocalReplica): boolean => log.verifier?.() !== undefined;
  return brokers.flatMap((broker) =>
    [...(broker.replicas?.all() ?? [])].filter(hasFiles).map((replica) => {
      const starts = brokers.map(({ replicas }) => replicas?.get(replica.replicaSetId)?.log.logStart.index ?? 0);
      return { broker, replica, sharedAfter: Math.max(...starts) };
    }),
  );
}

const violation = (invariant: string, { broker, replica }: Copy, actual: string): Violation =>
  new Violation({
    invariant,
    subject: `replica set ${replica.replicaSetId} on broker ${broker.nodeId}`,
    expected: "the same replica, with intact files",
    actual,
    evidence: [],
  });
