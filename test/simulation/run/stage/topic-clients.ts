import type { GrownTopic } from "../../../../src/base/topics/growth.ts";
import { startLocalMemberHost } from "../../../../src/client/consume/local-member-host.ts";
import { KeyLedger } from "../../checkers/ledger/key-ledger.ts";
import { Violation } from "../../checkers/violation.ts";
import { slackMsOf } from "../plan.ts";
import { ignoreRefusal } from "../queues/sim-worker.ts";
import { type ClientLife, SimClient, type SimClientOptions, timingOptions } from "../sim-client.ts";
import type { Ending, Goal, ProtocolClients, Surroundings } from "../simulated-protocol.ts";
import type { Tally } from "../tally.ts";
import { aimFault } from "./aim-fault.ts";
import {
  type Cast,
  type Life,
  type Program,
  type Role,
  type RoleLife,
  type Stage,
  type TopicWorkload,
  topicOf,
} from "./stage.ts";

export interface PlayPlan {
  readonly workload: TopicWorkload;
  /** The numbers of partitions, and the pauses before each growth. */
  readonly growths: readonly { readonly partitions: number; readonly pauseMs: number }[];
}

/** One topic during a run. */
interface Play {
  readonly stage: Stage;
  readonly casts: readonly Cast[];
  readonly writers: SimClient[];
  isPrepared: boolean;
  /** The number of growths that are complete. */
  growths: number;
  description: GrownTopic | undefined;
}

const RESTART_MS_MAX = 2_000;
/** The writers go on for this time after the last growth. */
const LAST_WRITES_MS = 1_000;

/** The clients of topics that each have a ledger, and may grow. */
export class TopicClients implements ProtocolClients {
  readonly clients: SimClient[] = [];
  readonly #surroundings: Surroundings;
  readonly #plays: readonly Play[];
  readonly #figures: Record<string, number> = {};

  constructor(surroundings: Surroundings, plans: readonly PlayPlan[]) {
    this.#surroundings = surroundings;
    this.#plays = plans.map((plan) => this.#play(plan));
  }

  get isReady(): boolean {
    return this.#plays.every(({ isPrepared }) => isPrepared);
  }

  faultsEnded(): void {
    for (const { stage } of this.#plays) stage.areFaultsOver = true;
    for (const client of this.clients) client.start();
  }

  async settle(ending: Ending): Promise<void> {
    const { world } = this.#surroundings;
    const plays = this.#plays;
    const writers = plays.flatMap((play) => play.writers);
    function* goals(): Generator<Goal> {
      yield ["all growths are complete", () => plays.flatMap(({ description }) => (description ? [] : "one is not"))];
      for (const cast of plays.flatMap(({ casts }) => casts)) yield* cast.beforeLastWrites?.() ?? [];
      world.after(LAST_WRITES_MS, "last writes", () => writers.forEach((writer) => writer.end()));
      yield ["every send is answered", () => writers.flatMap(({ name, isDone }) => (isDone ? [] : name))];
      for (const { stage, description } of plays) stage.grown = description;
      for (const { casts, stage } of plays) {
        for (const cast of casts)
          for (const [claim, obstacles] of cast.goals?.() ?? []) yield [claim, () => obstacles().slice(0, 5)];
        yield ["every reader gets its records", () => stage.ledger.undelivered().slice(0, 5)];
      }
    }
    // A broken rule explains more than the goal that it keeps from being reached.
    const late = await ending.reach(goals()).then(
      () => undefined,
      (thrown: unknown) => thrown,
    );
    if (late !== undefined && !(late instanceof Violation && late.invariant.includes("serves again"))) throw late;
    for (const { casts, stage } of ending.isDeceived() ? [] : plays) {
      for (const cast of casts) cast.check?.();
      stage.ledger.checkReadings();
    }
    if (late !== undefined) throw late;
  }

  addTo(tally: Tally): void {
    Object.assign(tally.protocol, this.#figures);
    const sent = this.#plays.flatMap(({ stage }) => [...stage.ledger.byValue.values()]);
    tally.protocol["keyed records"] = sent.filter(({ outcome }) => outcome === "acknowledged").length;
  }

  #play(plan: PlayPlan): Play {
    const count = (what: string): void => {
      this.#figures[what] = (this.#figures[what] ?? 0) + 1;
    };
    const { topic } = plan.workload;
    const { world, isTimeCertain, isTimeInDoubt } = this.#surroundings;
    const stage: Stage = {
      ...this.#surroundings,
      topic,
      ledger: new KeyLedger({
        now: () => world.nowMs,
        slackMs: slackMsOf(isTimeCertain),
        isTimeInDoubt,
        log: (text) => world.log(topic, text),
      }),
      areFaultsOver: false,
      growthMs: 0,
      grown: undefined,
      count,
    };
    const casts = plan.workload.begin(stage);
    const play: Play = { stage, casts, writers: [], isPrepared: false, growths: 0, description: undefined };
    const add = (roles: Cast["writers"] = {}, mayBegin = (): boolean => this.isReady): SimClient[] =>
      Object.entries(roles).map(([name, role]) => this.#client(stage, name, role, mayBegin));
    add({ grower: (life) => grow(life, plan, play) }, stage.isReady);
    for (const cast of casts) {
      play.writers.push(...add(cast.writers));
      add(cast.readers);
    }
    return play;
  }

  #client(stage: Stage, roleName: string, role: Role, mayBegin: () => boolean): SimClient {
    const { world, network, brokers, topic } = stage;
    const name = `${topic}-${roleName}`;
    const random = world.random(`client ${name}`);
    let runs = 0;
    const repeat = async <Of extends Omit<ClientLife, "quire">>(
      life: Of,
      program: Program<Of & RoleLife>,
    ): Promise<void> => {
      life.process.onDeath(() => void world.after(random.between(0, RESTART_MS_MAX), "restart", () => client.start()));
      for (; life.isOn(); await life.pause(100))
        if (mayBegin())
          await program({ ...life, stage, random, name: `${roleName}.${++runs}` })
            .catch(ignoreRefusal)
            .catch(stage.onViolation);
    };
    const work: SimClientOptions["work"] =
      "withoutQuire" in role
        ? { withoutQuire: (life) => repeat(life, role.withoutQuire) }
        : (life) => repeat({ ...life, topic: topicOf(life, topic) }, "program" in role ? role.program : role);
    const connect = { ...timingOptions(1, 20_000), readAheadBytes: 64 * 1_024, adminTimeoutMs: 5_000 };
    const client: SimClient = new SimClient({
      world,
      network,
      name,
      brokers: brokers.map(({ address }) => address),
      connect: { ...connect, ...("connect" in role && role.connect) },
      startMemberHost: (ports) => startLocalMemberHost(ports),
      work,
    });
    this.clients.push(client);
    return client;
  }
}

/** Prepares the topic, and grows it. */
async function grow(life: Life, { growths }: PlayPlan, play: Play): Promise<void> {
  const { stage, topic } = life;
  if (!play.isPrepared) for (const cast of play.casts) await cast.prepare?.(life);
  if (growths.length === 0) play.description ??= await topic.describe();
  play.isPrepared = true;
  const next = growths[play.growths];
  if (next === undefined) return await life.pause(10_000);
  const pauseMs = stage.areFaultsOver ? 0 : next.pauseMs;
  stage.growthMs = stage.world.nowMs + pauseMs;
  await life.pause(pauseMs);
  if (!life.random.oneIn(3)) aimFault(life);
  const request = { partitions: next.partitions, keepOrder: true };
  let description: GrownTopic | undefined;
  while (description === undefined) {
    description = await topic.update(request).catch(ignoreRefusal);
    if (description === undefined) await life.pause(100);
  }
  stage.count(`growths of ${stage.topic}`);
  if (++play.growths === growths.length) play.description = description;
}
