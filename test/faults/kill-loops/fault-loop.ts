import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { untilClusterComplete } from "../../../src/cli/status/until-complete.ts";
import type { LocalCluster } from "../../../src/tools/local-cluster/local-cluster.ts";
import type { ConsumerFault } from "./check-deliveries.ts";
import { type MemberProcess, nowMs } from "./member-process.ts";

export interface FaultLoopOptions<Action> {
  readonly cluster: LocalCluster;
  /** What a member is called in the names of faults. */
  readonly noun: "consumer" | "worker" | "client";
  /** Starts the member with this number, from 0. `file` is a new file for its output. */
  readonly start: (number: number, file: string) => MemberProcess<Action>;
}

const MEMBERS = 3;
/** The session of a consumer, or the lease of a worker. */
export const SESSION_MS = 3_000;
/** Longer than the session, so that other members take over. */
const PAUSE_MS = 5_000;
const BROKER_DOWN_MS = 2_000;
const BETWEEN_FAULTS_MS = 1_500;
const COMPLETE_TIMEOUT_MS = 60_000;

/** Kills, pauses, closes and restarts the members of a group and brokers in turn. */
export class FaultLoop<Action> {
  readonly #options: FaultLoopOptions<Action>;
  readonly #cluster: LocalCluster;
  readonly #folder = mkdtempSync(path.join(tmpdir(), "quire-members-"));
  readonly #processes: MemberProcess<Action>[] = [];
  readonly #actions: Action[] = [];
  /** Faults after which records may be repeated. */
  readonly memberFaults: ConsumerFault[] = [];
  readonly counts = new Map<string, number>();
  /** All faults in order. */
  readonly history: { readonly atMs: number; readonly kind: string }[] = [];
  /** Members that ended without a fault, or with an unexpected exit code. */
  readonly unexpectedEnds: string[] = [];
  #members: MemberProcess<Action>[] = [];
  #started = 0;

  constructor(options: FaultLoopOptions<Action>) {
    this.#options = options;
    this.#cluster = options.cluster;
    for (let at = 0; at < MEMBERS; at++) this.#startMember();
  }

  /** All actions of all members until now. */
  actions(): readonly Action[] {
    for (const process of this.#processes) for (const action of process.takeActions()) this.#actions.push(action);
    return this.#actions;
  }

  /**
   * Injects each fault at least once. At most one broker is down at a time, because the cluster promises to serve only
   * then.
   */
  async run(durationMs: number): Promise<void> {
    const endMs = nowMs() + durationMs;
    for (let round = 0; round < this.#faults.length || nowMs() < endMs; round++) {
      const fault = this.#faults[round % this.#faults.length];
      await fault?.(1 + (round % this.#cluster.brokers.length));
      await sleep(BETWEEN_FAULTS_MS);
      for (const member of this.#members)
        if (!member.isRunning && !member.isEnding) this.unexpectedEnds.push(`${member.name} ended by itself`);
      this.#members = this.#members.filter((member) => member.isRunning);
      while (this.#members.length < MEMBERS) this.#startMember();
    }
  }

  async end(): Promise<void> {
    const codes = await Promise.all(this.#members.map((member) => member.end("SIGTERM")));
    if (codes.some((code) => code !== 0))
      this.unexpectedEnds.push(`${this.#options.noun}s ended with the exit codes ${codes.join(", ")}`);
    this.actions();
    for (const process of this.#processes.splice(0)) process.close();
    rmSync(this.#folder, { recursive: true, force: true });
  }

  readonly #faults: readonly ((nodeId: number) => Promise<void>)[] = [
    async () => {
      await this.#killMember();
      // Until its session or its leases have ended, so that the next fault does not meet the same records.
      await sleep(SESSION_MS);
    },
    (nodeId) => this.#killBroker(nodeId),
    () => this.#pauseMember(),
    (nodeId) => this.#pauseBroker(nodeId),
    () => this.#closeMember(),
    async (nodeId) => {
      const both = Promise.all([this.#killMember(), this.#killBroker(nodeId)]);
      this.history.push({ atMs: nowMs(), kind: `${this.#options.noun} and broker killed` });
      await both;
    },
    (nodeId) => this.#restartBroker(nodeId),
  ];

  #startMember(): void {
    const member = this.#options.start(this.#started, path.join(this.#folder, String(this.#started)));
    this.#started += 1;
    this.#members.push(member);
    this.#processes.push(member);
  }

  #count(kind: string, target: string): void {
    this.counts.set(kind, (this.counts.get(kind) ?? 0) + 1);
    this.history.push({ atMs: nowMs(), kind });
    process.stderr.write(`  ${nowMs().toFixed(0)} ms: ${kind}: ${target}\n`);
  }

  #addMemberFault(member: MemberProcess<Action>, kind: string): void {
    this.#count(kind, member.name);
    this.memberFaults.push({ consumer: member.name, atMs: nowMs(), kind });
  }

  async #killMember(): Promise<void> {
    const [member] = this.#members;
    if (member === undefined) return;
    this.#addMemberFault(member, `${this.#options.noun} killed`);
    await member.end("SIGKILL");
    this.#startMember();
  }

  async #pauseMember(): Promise<void> {
    const [member] = this.#members;
    if (member === undefined) return;
    this.#addMemberFault(member, `${this.#options.noun} paused`);
    member.signal("SIGSTOP");
    await sleep(PAUSE_MS);
    member.signal("SIGCONT");
  }

  async #closeMember(): Promise<void> {
    const [member] = this.#members;
    if (member === undefined) return;
    this.#count(`${this.#options.noun} closed`, member.name);
    const code = await member.end("SIGTERM");
    if (code !== 0) this.unexpectedEnds.push(`${member.name} ended with exit code ${code} after SIGTERM`);
    this.#startMember();
  }

  async #killBroker(nodeId: number): Promise<void> {
    this.#count("broker killed", String(nodeId));
    const broker = this.#cluster.broker(nodeId);
    broker.signal("SIGKILL");
    await broker.gone();
    await sleep(BROKER_DOWN_MS);
    await broker.start();
    await this.#untilComplete();
  }

  async #pauseBroker(nodeId: number): Promise<void> {
    this.#count("broker paused", String(nodeId));
    this.#cluster.broker(nodeId).signal("SIGSTOP");
    await sleep(PAUSE_MS);
    this.#cluster.broker(nodeId).signal("SIGCONT");
    await this.#untilComplete();
  }

  async #restartBroker(nodeId: number): Promise<void> {
    this.#count("broker restarted", String(nodeId));
    await this.#cluster.broker(nodeId).stop();
    await this.#cluster.broker(nodeId).start();
    await this.#untilComplete();
  }

  async #untilComplete(): Promise<void> {
    await untilClusterComplete(this.#cluster.addresses, {
      brokers: this.#cluster.brokers.length,
      timeoutMs: COMPLETE_TIMEOUT_MS,
    });
  }
}
