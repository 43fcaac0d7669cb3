/**
 * Runs replica managers with many kinds of faults at once. Each run follows from one seed: crashes with and without
 * power loss, failing syncs, restarts, lost, repeated and reordered messages, one-way and full partitions, trims,
 * snapshots, changes of members, W and R, transfers and reads. In some runs one disk, of
 * the W - 1 that the promise covers, gets bit errors and loses whole logs.
 *
 * With `flush: interval`, a power cut or a disk error loses acknowledged entries of its broker. These faults then hit
 * at most W - 1 brokers at a time, so that the replica set must still lose nothing. Processes are killed without a
 * limit.
 */

import { nodeId, offset, replicaId } from "../../../src/base/ids.ts";
import { timing } from "../../../src/base/limits.ts";
import { EntryKind } from "../../../src/base/records/entry-kind.ts";
import { quorumProblem } from "../../../src/base/topics/quorum-settings.ts";
import type { Flush } from "../../../src/base/topics/tolerance.ts";
import { encodeTrimEntry } from "../../../src/core/broker/formats/trim-entry.ts";
import type { Member } from "../../../src/core/consensus/types.ts";
import type { CutPolicy } from "../../../src/core/replica/snapshot-plan.ts";
import { nothing } from "../../support/journal-disk.ts";
import { SeededRandom } from "../consensus/seeded-random.ts";
import { type Broker, FaultyCluster, folderOf, SET, turn } from "./faulty-cluster.ts";
import { FinalCheck } from "./final-check.ts";
import { batchOf } from "./replica-cluster.ts";

/**
 * The first nodes are voters from the beginning. With five voters, two may have an entry that the next leader has never
 * seen.
 */
const SIZES = [
  { nodes: 4, voters: 3, quorum: 2 },
  { nodes: 5, voters: 5, quorum: 3 },
] as const;
const STEPS = 2_500;
const memberOf = (id: number): Member => ({ replicaId: replicaId(id), nodeId: nodeId(id) });

/** Counts of what happened. They show that the runs tested something. */
export interface Totals {
  acknowledged: number;
  terms: number;
  reads: number;
  snapshots: number;
  halted: number;
  rotted: number;
  outlines: number;
  /** Recoveries from a power cut or a disk error, with `flush: interval`. */
  recovered: number;
}

export class RandomRun {
  readonly #random: SeededRandom;
  readonly #cluster: FaultyCluster;
  /** The ids of all brokers, from 1. */
  readonly #ids: readonly number[];
  readonly #actions: readonly (() => void | Promise<void>)[];
  /** One in this many messages is lost. */
  readonly #dropOneIn: number;
  readonly #cutPolicy: CutPolicy;
  /**
   * Members may change. A doubt during a change may halt the replica set for ever (safety rule 10), but must never lose
   * or invent records.
   */
  readonly #mayHalt: boolean;
  /** The broker whose disk gets damaged, if any. */
  readonly #rotten: Broker | undefined;
  readonly #flush: Flush;
  /** The lowest W of the run. */
  readonly #writeQuorumMin: number;
  /**
   * The brokers that may lack acknowledged entries because of `flush: interval`, each with the process that the fault
   * hit.
   */
  readonly #harmed = new Map<Broker, Broker["process"]>();
  #recovered = 0;
  #rotted = 0;
  #texts = 0;
  #snapshotsSent = 0;

  constructor(seed: number, flush: Flush) {
    const random = new SeededRandom(seed);
    this.#random = random;
    this.#dropOneIn = 4 + random.below(60);
    this.#cutPolicy = random.oneIn(3) ? "state" : "records";
    const { nodes, voters, quorum } = random.oneIn(3) ? SIZES[1] : SIZES[0];
    this.#flush = flush;
    this.#writeQuorumMin = flush === "batch" ? 1 : quorum;
    const flushIntervalMs = flush === "batch" ? 1 : timing.tickMs * (1 + random.below(60));
    this.#ids = Array.from({ length: nodes }, (_, at) => at + 1);
    this.#cluster = new FaultyCluster({
      random,
      nodes,
      initial: { voters: this.#ids.slice(0, voters).map(memberOf), learners: [], w: quorum, r: quorum },
      cutPolicy: this.#cutPolicy,
      cacheBytes: random.pick([0, 2_000, 1_000_000]) ?? 0,
      logSettings: { segmentBytes: 700 + random.below(3_000), segmentAgeMs: 0, flush, flushIntervalMs },
    });
    this.#mayHalt = random.oneIn(2);
    this.#rotten = !this.#mayHalt && random.oneIn(2) ? this.#cluster.brokers[random.below(3)] : undefined;
    this.#actions = this.#weather();
  }

  async run(): Promise<Totals> {
    for (const broker of this.#cluster.brokers) void this.#cluster.start(broker).catch(() => undefined);
    for (let step = 0; step < STEPS; step++) {
      await this.#random.pick(this.#actions)?.();
      for (let turns = this.#random.below(3); turns > 0; turns--) await turn();
      this.#cluster.look();
      this.#forgetRecovered();
    }
    const hasHalted = await new FinalCheck(this.#cluster, { mayHalt: this.#mayHalt, cutPolicy: this.#cutPolicy }).run();
    const { witness, checker } = this.#cluster;
    const { acknowledged, reads, outlines } = witness;
    const terms = checker.checkers.get(SET)?.elections ?? 0;
    const faults = { halted: hasHalted ? 1 : 0, rotted: this.#rotted, recovered: this.#recovered };
    return { acknowledged: acknowledged.size, terms, reads, snapshots: this.#snapshotsSent, outlines, ...faults };
  }

  /** All actions, each as many times as it is likely. Every run draws other frequencies. */
  #weather(): (() => void | Promise<void>)[] {
    const times = (count: number, action: () => void | Promise<void>): (() => void | Promise<void>)[] =>
      Array.from({ length: count }, () => action);
    const some = (max: number): number => this.#random.below(max + 1);
    return [
      ...times(30, () => this.#tickAll()),
      ...times(60, () => this.#deliverSome()),
      ...times(25, () => this.#propose()),
      ...times(5, () => this.#startOne()),
      ...times(some(2), () => this.#crashOne()),
      ...times(some(1), () => this.#stopOne()),
      ...times(some(1), () => this.#failDisk()),
      ...times(some(2), () => this.#cut()),
      ...times(3, () => this.#heal()),
      ...times(some(6), () => this.#trim()),
      ...times(this.#mayHalt ? some(2) : 0, () => this.#reconfigure()),
      ...times(some(2), () => this.#transfer()),
      ...times(4, () => this.#read()),
      ...times(this.#rotten === undefined ? 0 : 1, () => this.#rot()),
      ...times(this.#flush === "interval" ? 2 : 0, () => this.#loseUnsynced()),
      ...(this.#random.oneIn(3) ? [() => this.#powerCut()] : []),
    ];
  }

  #tickAll(): void {
    for (const broker of this.#cluster.running()) if (!this.#random.oneIn(8)) this.#cluster.tick(broker);
  }

  #deliverSome(): void {
    const { flying } = this.#cluster;
    for (let count = this.#random.below(8); count > 0 && flying.length > 0; count--) {
      const at = this.#random.oneIn(5) ? this.#random.below(flying.length) : 0;
      if (flying[at]?.envelope.message.kind === "snapshot") this.#snapshotsSent += 1;
      if (this.#random.oneIn(this.#dropOneIn)) flying.splice(at, 1);
      else this.#cluster.deliver(at, { keep: this.#random.oneIn(20) });
    }
  }

  #propose(): void {
    for (const leader of this.#cluster.leaders()) {
      for (let count = 1 + this.#random.below(3); count > 0; count--) {
        const text = `record-${this.#texts++}`;
        const proposal = batchOf(text.padEnd(20 + this.#random.below(300)), 1 + this.#random.below(3));
        leader.propose(proposal, this.#cluster.witness.answer(leader, text, proposal.body));
      }
    }
  }

  #trim(): void {
    const leader = this.#random.pick(this.#cluster.leaders());
    if (leader === undefined || !leader.serving) return;
    const before = offset(this.#random.below(leader.highWatermark + 1));
    leader.propose({ kind: EntryKind.trim, body: encodeTrimEntry(before) }, () => undefined);
  }

  #reconfigure(): void {
    const leader = this.#random.pick(this.#cluster.leaders());
    const ids = this.#ids.filter(() => !this.#random.oneIn(4));
    const [w, r] = [1 + this.#random.below(this.#ids.length), 1 + this.#random.below(this.#ids.length)];
    if (w < this.#writeQuorumMin || quorumProblem({ n: ids.length, w, r }) !== undefined) return;
    const learners = this.#ids.filter((id) => !ids.includes(id) && this.#random.oneIn(2)).map(memberOf);
    leader?.reconfigure({ voters: ids.map(memberOf), learners, w, r }).catch(() => undefined);
  }

  #transfer(): void {
    const leader = this.#random.pick(this.#cluster.leaders());
    leader?.transfer(replicaId(1 + this.#random.below(this.#ids.length))).catch(() => undefined);
  }

  #read(): void {
    const replica = this.#random.pick(this.#cluster.leaders());
    if (replica === undefined) return;
    const check = this.#cluster.witness.read(replica);
    replica.readIndex().then(check, () => undefined);
  }

  async #crashOne(): Promise<void> {
    const broker = this.#random.pick(this.#cluster.running());
    if (broker !== undefined)
      await this.#cluster.crash(broker, { power: this.#random.oneIn(2) && this.#admitHarm(broker) });
  }

  async #powerCut(): Promise<void> {
    for (const broker of this.#cluster.running()) await this.#cluster.crash(broker, { power: this.#admitHarm(broker) });
  }

  /** A power cut that leaves no torn bytes, so that only the new boot shows that entries may be missing. */
  async #loseUnsynced(): Promise<void> {
    const broker = this.#random.pick(this.#cluster.running());
    if (broker !== undefined && this.#admitHarm(broker))
      await this.#cluster.crash(broker, { power: true, keeps: nothing });
  }

  /**
   * Returns whether the promise covers a power cut or a disk error of this broker now. If so, the broker counts as
   * harmed.
   */
  #admitHarm(broker: Broker): boolean {
    if (this.#flush === "batch") return true;
    const harmed = this.#cluster.brokers.filter(
      (each) => each === broker || each === this.#rotten || this.#harmed.has(each),
    );
    if (harmed.length >= this.#writeQuorumMin) return false;
    this.#harmed.set(broker, broker.process);
    return true;
  }

  /** A broker has recovered when a later process has a log without a doubt. */
  #forgetRecovered(): void {
    for (const [broker, hit] of this.#harmed) {
      const replica = broker.process?.manager.get(SET);
      if (
        broker.process === hit ||
        replica === undefined ||
        replica.failure !== undefined ||
        replica.log.doubt !== undefined
      )
        continue;
      this.#harmed.delete(broker);
      this.#recovered += 1;
    }
  }

  #stopOne(): void {
    const broker = this.#random.pick(this.#cluster.running());
    if (broker !== undefined) void this.#cluster.stop(broker).catch(() => undefined);
  }

  #startOne(): void {
    const broker = this.#random.pick(this.#cluster.brokers.filter(({ process }) => process === undefined));
    if (broker !== undefined) void this.#cluster.start(broker).catch(() => undefined);
  }

  /** Makes the next sync or write of a broker fail. Its replica stops until the broker restarts. */
  #failDisk(): void {
    const broker = this.#random.pick(this.#cluster.running());
    if (broker === undefined) return;
    if (this.#random.oneIn(3) && broker.process !== undefined) {
      broker.process.store.failure = new Error("EIO: simulated");
      return;
    }
    if (!this.#admitHarm(broker)) return;
    const kind = this.#random.oneIn(2) ? "sync" : "write";
    let isDone = false;
    const { files } = broker;
    files.fault = (operation) => {
      if (isDone || operation !== kind) return undefined;
      isDone = true;
      return kind === "sync" ? { code: "EIO" } : { code: "ENOSPC", writtenBytes: this.#random.below(200) };
    };
  }

  /** Flips a bit in the log, or deletes the whole log while the broker is down. */
  #rot(): void {
    const broker = this.#rotten;
    if (broker === undefined) return;
    const { files, process } = broker;
    const paths = files.paths().filter((path) => path.startsWith(folderOf(broker)));
    if (process === undefined && this.#random.oneIn(4)) {
      for (const path of paths) files.lose(path);
    } else {
      const path = this.#random.pick(paths);
      if (path === undefined) return;
      files.damage(path, (bytes) => {
        const at = this.#random.below(bytes.length);
        if (at < bytes.length) bytes.writeUInt8(bytes.readUInt8(at) ^ (1 << this.#random.below(8)), at);
        return bytes;
      });
    }
    this.#rotted += 1;
  }

  #cut(): void {
    const one = 1 + this.#random.below(this.#ids.length);
    const oneWay = this.#random.oneIn(3);
    for (const other of this.#ids) {
      if (this.#random.oneIn(4)) continue;
      this.#cluster.blocked.add(`${one}>${other}`);
      if (!oneWay) this.#cluster.blocked.add(`${other}>${one}`);
    }
  }

  #heal(): void {
    this.#cluster.blocked.clear();
  }
}
