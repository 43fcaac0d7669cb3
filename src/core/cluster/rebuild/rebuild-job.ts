import { QuireError, toQuireError } from "../../../base/errors.ts";
import type { NodeId } from "../../../base/ids.ts";
import type { Timer } from "../../../base/ports.ts";
import { runSliced } from "../../../base/scheduler/sliced.ts";
import type { Leadership } from "../../replica/replica-ports.ts";
import { voterCandidates } from "../broker-changes.ts";
import type { ControllerOptions } from "../controller/controller.ts";
import { MetadataLeader } from "../controller/metadata-leader.ts";
import { inCommands } from "../controller/moves-admin.ts";
import { replacedBrokers } from "../metadata/partition-move.ts";
import { cancellableRebuilds } from "../metadata/rebuilds.ts";
import type { Sizes } from "../moves/plan-evacuation.ts";
import { type Absence, type AbsencePhase, isDue, isHold, type Obstacle } from "./absence.ts";
import { type Contact, type Count, countAbsence, downBrokers, type Testimony } from "./count-absence.ts";
import { describeAbsence } from "./describe-absence.ts";
import { cancelled, noAnswer, stranded, strandedVote } from "./obstacles.ts";
import { planRebuild, planRebuiltVoters, type RebuildPlan } from "./plan-rebuild.ts";

export interface RebuildJobOptions
  extends Pick<ControllerOptions, "view" | "machine" | "host" | "clock" | "logger" | "hasRoom" | "scheduler"> {
  /** `balance.rebuildAfterMs`; 0 turns rebuilds off. */
  readonly delayMs: number;
  /**
   * The time for which a move keeps its target although the receiver cannot take records. Another target would discard
   * the bytes that were copied. The beginning of a stall is not stored, so a new controller restarts this wait.
   */
  readonly stallMsMax: number;
  /** Asks a broker, which may be this one, for its last links to other brokers. */
  readonly askContacts: (witness: NodeId, about: readonly NodeId[]) => Promise<readonly Contact[]>;
  /** Returns the sizes of the partitions, and the room of the brokers that have reported it. */
  readonly measure: () => Promise<Sizes>;
}

const CHECKS_PER_DELAY = 20;
const CHECK_MS_MAX = 10_000;
/** The time from a lost or new link to the next check, in which the links of other brokers change too. */
const SETTLE_MS = 2_000;
/** A plan visits all partitions, so its result is kept for this many checks unless brokers change. */
const CHECKS_PER_PLAN = 6;

/** The obstacles that a plan has found for each broker. */
type Leftovers = ReadonlyMap<NodeId, readonly Obstacle[]>;

/**
 * Rebuilds the replicas of a broker that stays away; see README.md. Exists on every broker, but works only on the
 * controller. Sets no timer while all brokers are connected.
 *
 * The broker is not marked as leaving. That state would end with its removal, and its moves could not be cancelled.
 */
export class RebuildJob {
  readonly #options: RebuildJobOptions;
  readonly #leader: MetadataLeader;
  readonly #checkMs: number;
  readonly #unwatch: () => void;
  #timer: Timer | undefined;
  /** The result of `#situation` when the timer was set. */
  #armedFor = "";
  /** Whether the timer waits for `SETTLE_MS`. Further changes do not postpone it, because a link may flap forever. */
  #isSettling = false;
  /** This controller's last check, with the brokers whose counts were running then. */
  #counting:
    | { readonly leadership: Leadership; readonly atMs: number; readonly nodeIds: readonly NodeId[] }
    | undefined;
  #lastPlan: { readonly key: string; readonly validUntilMs: number; readonly leftovers: Leftovers } | undefined;
  /** Since when each check has found a broker down, or its disk sick or without room. */
  #stalledSinceMs = new Map<NodeId, number>();
  /** The brokers whose stall had lasted for `stallMsMax` at the last check. */
  #failedReceivers: ReadonlySet<NodeId> = new Set();
  /** The phase and the reasons of the last log line about each broker. */
  #logged = new Map<NodeId, string>();
  #lastFailure: string | undefined;
  #isBusy = false;
  #isStopped = false;

  constructor(options: RebuildJobOptions) {
    this.#options = options;
    this.#leader = new MetadataLeader(options);
    this.#checkMs = Math.min(CHECK_MS_MAX, options.delayMs / CHECKS_PER_DELAY || CHECK_MS_MAX);
    this.#unwatch = options.view.watch(() => this.#arm());
    this.#arm();
  }

  stop(): void {
    this.#isStopped = true;
    this.#unwatch();
    this.#timer?.cancel();
  }

  get #sections(): RebuildJobOptions["machine"]["state"]["sections"] {
    return this.#options.machine.state.sections;
  }

  /** Returns a text that changes whenever a broker comes, goes or gets another state. */
  #situation(): string {
    const { view } = this.#options;
    return view
      .brokers()
      .map(({ nodeId, state }) => `${nodeId} ${view.isAlive(nodeId)} ${state}`)
      .join();
  }

  /**
   * Whether the job needs to run. A controller whose setting is off still ends the rebuild that a former controller has
   * begun.
   */
  #hasWork(): boolean {
    const { view, delayMs } = this.#options;
    if (this.#isStopped || !view.ready || view.controller !== view.self) return false;
    return this.#sections.rebuilds.absences.length > 0 || (delayMs > 0 && downBrokers(view).length > 0);
  }

  #arm(): void {
    if (this.#isBusy) return;
    if (!this.#hasWork()) {
      this.#rest();
      return;
    }
    const situation = this.#situation();
    const hasChanged = situation !== this.#armedFor;
    const isSoon = this.#timer !== undefined && (!hasChanged || this.#isSettling);
    this.#armedFor = situation;
    if (isSoon) return;
    this.#timer?.cancel();
    this.#isSettling = hasChanged;
    this.#timer = this.#options.clock.after(
      hasChanged ? Math.min(SETTLE_MS, this.#checkMs) : this.#checkMs,
      () => void this.#run(),
    );
  }

  #rest(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#armedFor = "";
    this.#counting = undefined;
    this.#lastPlan = undefined;
    this.#stalledSinceMs.clear();
    this.#logged.clear();
  }

  async #run(): Promise<void> {
    this.#timer = undefined;
    this.#isBusy = true;
    try {
      await this.#check();
      this.#lastFailure = undefined;
    } catch (thrown) {
      const { message } = toQuireError(thrown);
      if (message !== this.#lastFailure && this.#hasWork())
        this.#options.logger.warn({ why: message }, "could not check the absent brokers; trying again");
      this.#lastFailure = message;
    }
    this.#isBusy = false;
    this.#arm();
  }

  async #check(): Promise<void> {
    const { delayMs } = this.#options;
    this.#leader.check();
    const situation = this.#situation();
    const counts = await this.#count();
    const due = [...counts].flatMap(([nodeId, count]) => (isDue({ ...count, delayMs }) ? nodeId : []));
    // The moves end before their notes, so that the next controller finds the rest if this one fails.
    await this.#withdrawMoves(due);
    const free = [...counts].flatMap(([nodeId, { obstacle }]) => (obstacle === undefined ? nodeId : []));
    this.#noteStalls();
    const leftovers = await this.#rebuild(free, due, situation);
    const absences = [...counts].map(([nodeId, count]) => this.#absenceOf(nodeId, count, leftovers.get(nodeId) ?? []));
    if (JSON.stringify(absences) !== JSON.stringify(this.#sections.rebuilds.absences))
      await this.#leader.propose({ kind: "note-absences", absences });
    this.#log(absences);
  }

  /** Returns the counts of the brokers that are down. A leaving broker has none, because its removal moves replicas. */
  async #count(): Promise<ReadonlyMap<NodeId, Count>> {
    const { view, clock, delayMs } = this.#options;
    const down = downBrokers(view);
    const absent = delayMs === 0 ? [] : down.filter(({ state }) => state !== "leaving");
    const { leadership } = this.#leader.check();
    // Another controller may have counted the time between two terms of this one.
    const last = this.#counting?.leadership.isLed ? this.#counting : undefined;
    const atMs = clock.monotonicMs();
    const testimony = await this.#hear(absent.map(({ nodeId }) => nodeId));
    const { rebuilds } = this.#sections;
    const counts = new Map<NodeId, Count>();
    for (const broker of absent) {
      const { nodeId } = broker;
      const sinceMs = last?.nodeIds.includes(nodeId) === true ? last.atMs : atMs;
      const notedMs = rebuilds.absenceOf(nodeId)?.countedMs ?? 0;
      const count = countAbsence(broker, { ...testimony, down, notedMs, elapsedMs: atMs - sinceMs });
      const obstacle = count.obstacle ?? (rebuilds.isDeclined(nodeId) ? cancelled(nodeId) : undefined);
      counts.set(nodeId, { countedMs: Math.min(delayMs, count.countedMs), obstacle });
    }
    const nodeIds = [...counts].flatMap(([nodeId, { obstacle }]) => (obstacle === undefined ? nodeId : []));
    this.#counting = { leadership, atMs, nodeIds };
    return counts;
  }

  async #hear(about: readonly NodeId[]): Promise<Testimony> {
    const { view, askContacts } = this.#options;
    const witnesses = about.length === 0 ? [] : view.brokers().filter(({ nodeId }) => view.isAlive(nodeId));
    const answers = await Promise.allSettled(witnesses.map(({ nodeId }) => askContacts(nodeId, about)));
    const contacts = new Map<NodeId, readonly Contact[]>();
    const silent: NodeId[] = [];
    for (const [at, { nodeId }] of witnesses.entries()) {
      const answer = answers[at];
      if (answer?.status === "fulfilled") contacts.set(nodeId, answer.value);
      else silent.push(nodeId);
    }
    return { contacts, silent };
  }

  /** Cancels the moves that replace no broker of `due`, because their broker is back or drained. */
  async #withdrawMoves(due: readonly NodeId[]): Promise<void> {
    const needless = cancellableRebuilds(this.#sections.topics.moving, this.#sections)
      .filter((partition) => !replacedBrokers(partition).some((nodeId) => due.includes(nodeId)))
      .map(({ replicaSetId }) => replicaSetId);
    for (const replicaSetIds of inCommands(needless))
      await this.#leader.propose({ kind: "withdraw-rebuild", replicaSetIds });
    if (needless.length > 0)
      this.#options.logger.info({ partitions: needless.length }, "cancelled the remaining moves of a rebuild");
  }

  #noteStalls(): void {
    const { view, clock, hasRoom, stallMsMax } = this.#options;
    const nowMs = clock.monotonicMs();
    const stalled = view.brokers().filter(({ nodeId }) => !view.isAlive(nodeId) || !hasRoom(nodeId));
    this.#stalledSinceMs = new Map(stalled.map(({ nodeId }) => [nodeId, this.#stalledSinceMs.get(nodeId) ?? nowMs]));
    this.#failedReceivers = new Set(
      [...this.#stalledSinceMs].flatMap(([nodeId, sinceMs]) => (nowMs - sinceMs >= stallMsMax ? nodeId : [])),
    );
  }

  /**
   * Starts the moves off those brokers of `free` that are due. For the others, only finds out what will be left over.
   */
  async #rebuild(free: readonly NodeId[], due: readonly NodeId[], situation: string): Promise<Leftovers> {
    const { clock } = this.#options;
    const ready = new Set(free.filter((nodeId) => due.includes(nodeId)));
    const waiting = new Set(free.filter((nodeId) => !ready.has(nodeId)));
    // The end of the last move may free a partition or a disk.
    const key = `${situation}/${free}/${due}/${[...this.#failedReceivers]}/${this.#sections.topics.moving.size === 0}`;
    if (this.#lastPlan?.key === key && clock.monotonicMs() < this.#lastPlan.validUntilMs)
      return this.#lastPlan.leftovers;
    this.#lastPlan = undefined;
    const leftovers = new Map([
      ...this.#leftoversOf(await this.#plan(waiting), this.#votersWithout(waiting)),
      ...(await this.#start(ready, situation)),
    ]);
    const isComplete = [...leftovers.values()].flat().every(({ reason }) => reason !== "no-answer");
    if (isComplete)
      this.#lastPlan = { key, validUntilMs: clock.monotonicMs() + CHECKS_PER_PLAN * this.#checkMs, leftovers };
    return leftovers;
  }

  async #start(absent: ReadonlySet<NodeId>, situation: string): Promise<Leftovers> {
    const { view, measure, logger } = this.#options;
    let plan = await this.#plan(absent);
    // A measurement asks all brokers, and most plans have no move to start.
    if (plan.targets.length > 0) {
      const sizes = await measure();
      const measured = new Set(sizes.brokers.map(({ nodeId }) => nodeId));
      const silent = view.brokers().flatMap(({ nodeId }) => (measured.has(nodeId) ? [] : nodeId));
      if (silent.length > 0) return new Map([...absent].map((nodeId) => [nodeId, [noAnswer(silent)]]));
      plan = await this.#plan(absent, sizes);
    }
    for (const targets of inCommands(plan.targets)) {
      this.#checkUnchanged(situation);
      await this.#leader.propose({ kind: "start-rebuild", targets });
    }
    const voters = this.#votersWithout(absent);
    if (voters !== undefined) {
      this.#checkUnchanged(situation);
      await this.#leader.propose({ kind: "set-metadata-voters", voters });
      logger.info({ voters: voters.join(",") }, "chose voters of the metadata without the absent brokers");
    }
    return this.#leftoversOf(plan, voters);
  }

  #checkUnchanged(situation: string): void {
    if (this.#isStopped || this.#situation() !== situation)
      throw new QuireError("CONFLICT", "a broker has come, gone or changed its state during the planning");
  }

  async #plan(absent: ReadonlySet<NodeId>, sizes?: Sizes): Promise<RebuildPlan> {
    const { view, hasRoom, scheduler } = this.#options;
    const { balance, topics } = this.#sections;
    if (![...absent].some((nodeId) => topics.counts.hasPartitionsOn(nodeId)))
      return { targets: [], stranded: new Map([...absent].map((nodeId) => [nodeId, new Map()])) };
    const failedReceivers = this.#failedReceivers;
    const plan = planRebuild({ view, absent, pinned: balance.pinned, hasRoom, failedReceivers, sizes });
    return await runSliced(scheduler.background("balancing"), plan);
  }

  #votersWithout(absent: ReadonlySet<NodeId>): readonly NodeId[] | undefined {
    const candidates = voterCandidates(this.#options, this.#leader.check().configuration);
    return planRebuiltVoters(candidates, absent, this.#options.machine.state.founding.founders.length);
  }

  #leftoversOf(plan: RebuildPlan, voters = this.#sections.brokers.voters): Leftovers {
    const leftovers = new Map<NodeId, Obstacle[]>();
    for (const [nodeId, counts] of plan.stranded) {
      const obstacles = [...counts].map(([reason, count]) => stranded(reason, count, nodeId));
      // A vote lacks a machine or a rack for the same cause as the partitions, so one obstacle is enough.
      const isExplained = counts.has("no-machine") || counts.has("no-rack");
      leftovers.set(nodeId, voters.includes(nodeId) && !isExplained ? [...obstacles, strandedVote] : obstacles);
    }
    return leftovers;
  }

  #absenceOf(nodeId: NodeId, { countedMs, obstacle }: Count, leftovers: readonly Obstacle[]): Absence {
    const { delayMs } = this.#options;
    const { topics, brokers } = this.#sections;
    const moves = topics.counts.leavingOf(nodeId);
    const note = (phase: AbsencePhase, obstacles: readonly Obstacle[]): Absence => ({
      nodeId,
      countedMs,
      delayMs,
      phase,
      moves,
      obstacles,
    });
    const isEmpty = !topics.counts.hasPartitionsOn(nodeId) && !brokers.voters.includes(nodeId);
    if (isEmpty && isDue({ countedMs, delayMs })) return note("rebuilt", []);
    if (obstacle !== undefined) return note(isHold(obstacle) ? "held" : "blocked", [obstacle]);
    if (!isDue({ countedMs, delayMs })) return note("waiting", leftovers);
    return note(moves === 0 && leftovers.length > 0 ? "blocked" : "rebuilding", leftovers);
  }

  /** Logs each absence whose phase or reasons have changed. */
  #log(absences: readonly Absence[]): void {
    const { logger } = this.#options;
    const before = this.#logged;
    this.#logged = new Map();
    for (const absence of absences) {
      const { nodeId, phase, obstacles } = absence;
      const state = `${phase} ${obstacles.map(({ reason }) => reason)}`;
      this.#logged.set(nodeId, state);
      if (before.get(nodeId) === state) continue;
      const { summary, remedy } = describeAbsence(absence);
      logger[phase === "blocked" ? "warn" : "info"]({ nodeId, remedy }, summary);
    }
    for (const nodeId of before.keys())
      if (!this.#logged.has(nodeId)) logger.info({ nodeId }, "a broker no longer waits for a rebuild");
  }
}
