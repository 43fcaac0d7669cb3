/**
 * Runs replica managers with many kinds of faults at once. Each run follows from one seed: crashes with and without
 * power loss, failing syncs, restarts, lost, repeated and reordered messages, one-way and full partitions, trims,
 * snapshots, changes of members, W and R, transfers, reads, and a raise of the feature level. In some runs one disk, of
 * the W - 1 that the promise covers, gets bit errors and loses whole logs.
 *
 * With `flush: interval`, a power cut or a disk error loses acknowledged entries of its broker. These faults then hit at most
 * W - 1 brokers at a time, so that the replica set must still lose nothing. Processes are killed without a limit.
 *
 * `QUIRE_SEED=17 node --test dist/test/replica/random-faults.test.js` repeats one seed with each kind of `flush`;
 * `QUIRE_SEEDS=500` runs 500 seeds with `batch`, and the first quarter of them with `interval` too.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { EntryKind } from "../../src/base/entry-kind.js";
import { indexPlus, nodeId, offset, replicaId } from "../../src/base/ids.js";
import { timing } from "../../src/base/limits.js";
import { quorumProblem } from "../../src/base/quorum-settings.js";
import type { Flush } from "../../src/base/tolerance.js";
import { encodeTrimEntry } from "../../src/base/trim-entry.js";
import type { Member } from "../../src/consensus/types.js";
import type { LocalReplica } from "../../src/replica/replica.js";
import type { CutPolicy } from "../../src/replica/snapshot-plan.js";
import { SeededRandom } from "../consensus/seeded-random.js";
import { nothing } from "../support/journal-disk.js";
import { type Broker, FaultyCluster, folderOf, SET, turn } from "./faulty-cluster.js";
import { batchOf } from "./replica-cluster.js";

/** The first nodes are voters from the beginning. With five voters, two may have an entry that the next leader has never seen. */
const SIZES = [
  { nodes: 4, voters: 3, quorum: 2 },
  { nodes: 5, voters: 5, quorum: 3 },
] as const;
const STEPS = 2_500;
/** More turns of the event loop than any write takes. */
const DISK_TURNS_MAX = 100;
const memberOf = (id: number): Member => ({ replicaId: replicaId(id), nodeId: nodeId(id) });

/** Counts of what happened. They show that the runs tested something. */
interface Totals {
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

class Run {
  readonly #random: SeededRandom;
  readonly #cluster: FaultyCluster;
  /** The ids of all brokers, from 1. */
  readonly #ids: readonly number[];
  readonly #actions: readonly (() => void | Promise<void>)[];
  /** One in this many messages is lost. */
  readonly #dropOneIn: number;
  readonly #cutPolicy: CutPolicy;
  /** Members may change. If the power fails during a change, the replica set may halt in doubt for ever, but must never lose or invent records. */
  readonly #mayHalt: boolean;
  /** The broker whose disk gets damaged, if any. */
  readonly #rotten: Broker | undefined;
  readonly #flush: Flush;
  /** The lowest W of the run. */
  readonly #writeQuorumMin: number;
  /** The brokers that may lack acknowledged entries because of `flush: interval`, each with the process that the fault hit. */
  readonly #harmed = new Map<Broker, Broker["process"]>();
  #recovered = 0;
  #rotted = 0;
  #hasHalted = false;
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
    const raisedAt = this.#random.below(2 * STEPS);
    for (let step = 0; step < STEPS; step++) {
      if (step === raisedAt) this.#cluster.featureLevel = 2;
      await this.#random.pick(this.#actions)?.();
      for (let turns = this.#random.below(3); turns > 0; turns--) await turn();
      this.#cluster.look();
      this.#forgetRecovered();
    }
    await this.#peace();
    const { witness, checker } = this.#cluster;
    const { acknowledged, reads, outlines } = witness;
    const terms = checker.checkers.get(SET)?.elections ?? 0;
    const faults = { halted: this.#hasHalted ? 1 : 0, rotted: this.#rotted, recovered: this.#recovered };
    return { acknowledged: acknowledged.size, terms, reads, snapshots: this.#snapshotsSent, outlines, ...faults };
  }

  /** All actions, each as many times as it is likely. Every run draws other frequencies. */
  #weather(): (() => void | Promise<void>)[] {
    const times = (count: number, action: () => void | Promise<void>): (() => void | Promise<void>)[] => Array.from({ length: count }, () => action);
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
    if (broker !== undefined) await this.#cluster.crash(broker, { power: this.#random.oneIn(2) && this.#admitHarm(broker) });
  }

  async #powerCut(): Promise<void> {
    for (const broker of this.#cluster.running()) await this.#cluster.crash(broker, { power: this.#admitHarm(broker) });
  }

  /** A power cut that leaves no torn bytes, so that only the new boot shows that entries may be missing. */
  async #loseUnsynced(): Promise<void> {
    const broker = this.#random.pick(this.#cluster.running());
    if (broker !== undefined && this.#admitHarm(broker)) await this.#cluster.crash(broker, { power: true, keeps: nothing });
  }

  /** Returns whether the promise covers a power cut or a disk error of this broker now. If so, the broker counts as harmed. */
  #admitHarm(broker: Broker): boolean {
    if (this.#flush === "batch") return true;
    const harmed = this.#cluster.brokers.filter((each) => each === broker || each === this.#rotten || this.#harmed.has(each));
    if (harmed.length >= this.#writeQuorumMin) return false;
    this.#harmed.set(broker, broker.process);
    return true;
  }

  /** A broker has recovered when a later process has a log without a doubt. */
  #forgetRecovered(): void {
    for (const [broker, hit] of this.#harmed) {
      const replica = broker.process?.manager.get(SET);
      if (broker.process === hit || replica === undefined || replica.failure !== undefined || replica.log.doubt !== undefined) continue;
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

  /** Ends all faults and restarts what has failed. Then all replicas must agree, and have every acknowledged record. */
  async #peace(): Promise<void> {
    const cluster = this.#cluster;
    cluster.blocked.clear();
    for (const broker of cluster.brokers) {
      broker.files.fault = () => undefined;
      if (broker.process !== undefined) broker.process.store.failure = undefined;
    }
    // Failed writes must have been reported before the replicas are checked.
    for (let turns = 0; turns < DISK_TURNS_MAX; turns++) await turn();
    for (const broker of cluster.brokers) {
      const replica = broker.process?.manager.get(SET);
      if (replica === undefined || replica.failure !== undefined || broker.isStopping) await cluster.crash(broker, { power: false });
      if (broker.process === undefined) await cluster.start(broker);
    }
    do await this.#until("all agree", () => this.#allAgree());
    while (!(await this.#checkAll()));
    if (!this.#hasHalted) await cluster.concludes();
    for (const broker of cluster.brokers) await cluster.stop(broker);
    if (!this.#hasHalted) cluster.witness.concludes();
  }

  async #until(what: string, condition: () => boolean): Promise<void> {
    const { flying } = this.#cluster;
    for (let round = 0; round < 3_000; round++) {
      if (condition()) return;
      for (const broker of this.#cluster.running()) this.#cluster.tick(broker);
      for (let count = flying.length; count > 0; count--) this.#cluster.deliver(0);
      for (let turns = 0; turns < 3; turns++) await turn();
      this.#cluster.look();
    }
    this.#hasHalted = this.#mayHalt && this.#cluster.replicas().some(({ log }) => log.doubt !== undefined);
    if (this.#hasHalted) return;
    const states = this.#cluster.replicas().map(({ replicaId: id, role, term, commitIndex, log }) => ({ id, role, term, commitIndex, last: log.lastIndex }));
    throw new Error(`it is still not true that ${what}: ${JSON.stringify(states)}`);
  }

  /** The members of the serving leader's configuration; none while no leader serves or a change is in progress. */
  #members(): LocalReplica[] {
    const leader = this.#cluster.leaders().find((replica) => replica.serving);
    if (leader === undefined || leader.configuration.incoming !== undefined) return [];
    const ids = new Set([...leader.configuration.voters, ...leader.configuration.learners].map((member) => member.replicaId));
    const members = this.#cluster.replicas().filter((replica) => ids.has(replica.replicaId));
    return members.length === ids.size ? members : [];
  }

  #allAgree(): boolean {
    const members = this.#members();
    const last = Math.max(...members.map((replica) => replica.log.lastIndex));
    return members.length > 0 && members.every((replica) => replica.appliedIndex === last && replica.log.syncedIndex === last);
  }

  /** Returns false if a replica turned out to be damaged. It gets its entries again, and the check must be repeated. */
  async #checkAll(): Promise<boolean> {
    for (const replica of this.#members()) if (!(await this.#checkRecords(replica))) return false;
    return true;
  }

  /** The records in the replica's log by offset; undefined if it is damaged. Starts again if the beginning of the log is dropped during the read. */
  async #recordsOf(replica: LocalReplica): Promise<Map<number, string> | undefined> {
    const { log, appliedIndex } = replica;
    const records = new Map<number, string>();
    const { logStart } = log;
    for (let next = indexPlus(logStart.index, 1); next <= appliedIndex; ) {
      const frames = await log.read(next, appliedIndex, 100_000).catch(() => []);
      if (replica.failure !== undefined) return undefined;
      if (log.logStart.index !== logStart.index) return this.#recordsOf(replica);
      for (const { kind, baseOffset, body } of frames) if (kind === EntryKind.records) records.set(baseOffset, body.toString().trimEnd());
      next = indexPlus(next, frames.length);
    }
    return records;
  }

  /** Checks that the log has every acknowledged record from its start offset on, and that only trimmed records were dropped. */
  async #checkRecords(replica: LocalReplica): Promise<boolean> {
    const records = await this.#recordsOf(replica);
    if (records === undefined) return false;
    for (const [at, text] of this.#cluster.witness.acknowledged) {
      if (at >= replica.log.startOffset) assert.equal(records.get(at), text, `offset ${at} on replica ${replica.replicaId}`);
    }
    const trimmed = replica.machine.logStartOffset?.() ?? 0;
    if (this.#cutPolicy === "records") assert.ok(replica.log.startOffset <= trimmed, `replica ${replica.replicaId} lacks records that were not trimmed`);
    return true;
  }
}

const { QUIRE_SEED: only, QUIRE_SEEDS: count = "24" } = process.env;
const seeds = only === undefined ? Array.from({ length: Number(count) }, (_, at) => at + 1) : [Number(only)];
const totals: Totals = { acknowledged: 0, terms: 0, reads: 0, snapshots: 0, halted: 0, rotted: 0, outlines: 0, recovered: 0 };

for (const seed of seeds) {
  test(`no fault loses an acknowledged record: seed ${seed}`, async () => {
    const result = await new Run(seed, "batch").run();
    for (const key of Object.keys(totals) as (keyof Totals)[]) totals[key] += result[key];
  });
}

const intervalSeeds = seeds.slice(0, Math.ceil(seeds.length / 4));
const intervalRuns: Totals[] = [];

for (const seed of intervalSeeds) {
  test(`with flush: interval, no fault that the promise covers loses an acknowledged record: seed ${seed}`, async () => {
    intervalRuns.push(await new Run(seed, "interval").run());
  });
}

test("the runs with flush: interval tested enough", { skip: only !== undefined }, () => {
  const sum = (key: keyof Totals): number => intervalRuns.reduce((total, run) => total + run[key], 0);
  assert.ok(sum("acknowledged") > 50 * intervalSeeds.length, `${sum("acknowledged")} acknowledged`);
  assert.ok(sum("recovered") > intervalSeeds.length, `${sum("recovered")} times a broker recovered from a power cut or a disk error`);
  assert.ok(sum("halted") <= intervalSeeds.length / 4, `${sum("halted")} halted`);
});

test("the runs tested enough of everything", { skip: only !== undefined }, () => {
  assert.ok(totals.acknowledged > 50 * seeds.length, `${totals.acknowledged} acknowledged`);
  assert.ok(totals.terms > 5 * seeds.length && totals.reads > seeds.length && totals.snapshots > seeds.length / 4, JSON.stringify(totals));
  assert.ok(totals.rotted > seeds.length, `${totals.rotted} times damaged`);
  assert.ok(totals.outlines > 10 * seeds.length, `${totals.outlines} batches were applied by their headers`);
  assert.ok(totals.halted <= seeds.length / 4, `${totals.halted} halted`);
});
