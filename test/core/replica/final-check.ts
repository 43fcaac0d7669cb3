/**
 * Ends all faults of a run and restarts what has failed. Then all replicas must agree, and have every acknowledged
 * record.
 */
import assert from "node:assert/strict";
import { indexPlus } from "../../../src/base/ids.ts";
import { EntryKind } from "../../../src/base/records/entry-kind.ts";
import type { LocalReplica } from "../../../src/core/replica/replica.ts";
import type { CutPolicy } from "../../../src/core/replica/snapshot-plan.ts";
import { type FaultyCluster, SET, turn } from "./faulty-cluster.ts";

/** More turns of the event loop than any write takes. */
const DISK_TURNS_MAX = 100;

export class FinalCheck {
  readonly #cluster: FaultyCluster;
  /** Whether the replica set may stay without a leader while a replica is in doubt. */
  readonly #mayHalt: boolean;
  readonly #cutPolicy: CutPolicy;
  #hasHalted = false;

  constructor(cluster: FaultyCluster, { mayHalt, cutPolicy }: { mayHalt: boolean; cutPolicy: CutPolicy }) {
    this.#cluster = cluster;
    this.#mayHalt = mayHalt;
    this.#cutPolicy = cutPolicy;
  }

  /** Returns whether the replica set has halted. */
  async run(): Promise<boolean> {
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
      if (replica === undefined || replica.failure !== undefined || broker.isStopping)
        await cluster.crash(broker, { power: false });
      if (broker.process === undefined) await cluster.start(broker);
    }
    do await this.#until("all agree", () => this.#allAgree());
    while (!(await this.#checkAll()));
    if (!this.#hasHalted) await cluster.concludes();
    for (const broker of cluster.brokers) await cluster.stop(broker);
    if (!this.#hasHalted) cluster.witness.concludes();
    return this.#hasHalted;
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
    const states = this.#cluster
      .replicas()
      .map(({ replicaId: id, role, term, commitIndex, log }) => ({ id, role, term, commitIndex, last: log.lastIndex }));
    throw new Error(`it is still not true that ${what}: ${JSON.stringify(states)}`);
  }

  /** The members of the serving leader's configuration; none while no leader serves or a change is in progress. */
  #members(): LocalReplica[] {
    const leader = this.#cluster.leaders().find((replica) => replica.serving);
    if (leader === undefined || leader.configuration.incoming !== undefined) return [];
    const ids = new Set(
      [...leader.configuration.voters, ...leader.configuration.learners].map((member) => member.replicaId),
    );
    const members = this.#cluster.replicas().filter((replica) => ids.has(replica.replicaId));
    return members.length === ids.size ? members : [];
  }

  #allAgree(): boolean {
    const members = this.#members();
    const last = Math.max(...members.map((replica) => replica.log.lastIndex));
    return (
      members.length > 0 &&
      members.every((replica) => replica.appliedIndex === last && replica.log.syncedIndex === last)
    );
  }

  /** Returns false if a replica turned out to be damaged. It gets its entries again, and the check must be repeated. */
  async #checkAll(): Promise<boolean> {
    for (const replica of this.#members()) if (!(await this.#checkRecords(replica))) return false;
    return true;
  }

  /**
   * The records in the replica's log by offset; undefined if it is damaged. Starts again if the beginning of the log is
   * dropped during the read.
   */
  async #recordsOf(replica: LocalReplica): Promise<Map<number, string> | undefined> {
    const { log, appliedIndex } = replica;
    const records = new Map<number, string>();
    const { logStart } = log;
    for (let next = indexPlus(logStart.index, 1); next <= appliedIndex;) {
      const frames = await log.read(next, appliedIndex, 100_000).catch(() => []);
      if (replica.failure !== undefined) return undefined;
      if (log.logStart.index !== logStart.index) return this.#recordsOf(replica);
      for (const { kind, baseOffset, body } of frames)
        if (kind === EntryKind.records) records.set(baseOffset, body.toString().trimEnd());
      next = indexPlus(next, frames.length);
    }
    return records;
  }

  /**
   * Checks that the log has every acknowledged record from its start offset on, and that only trimmed records were
   * dropped.
   */
  async #checkRecords(replica: LocalReplica): Promise<boolean> {
    const records = await this.#recordsOf(replica);
    if (records === undefined) return false;
    for (const [at, text] of this.#cluster.witness.acknowledged) {
      if (at >= replica.log.startOffset)
        assert.equal(records.get(at), text, `offset ${at} on replica ${replica.replicaId}`);
    }
    const trimmed = replica.machine.logStartOffset?.() ?? 0;
    if (this.#cutPolicy === "records")
      assert.ok(replica.log.startOffset <= trimmed, `replica ${replica.replicaId} lacks records that were not trimmed`);
    return true;
  }
}
