import type { GrownTopic } from "../../../../src/base/topics/growth.js";
import { startLocalMemberHost } from "../../../../src/client/consume/local-member-host.js";
import { KeyLedger } from "../../checkers/growth/key-ledger.js";
import { Violation } from "../../checkers/violation.js";
import { ignoreRefusal } from "../queues/sim-worker.js";
import { SimClient, timingOptions } from "../sim-client.js";
import type { Ending, ProtocolClients, Surroundings } from "../simulated-protocol.js";
import type { Tally } from "../tally.js";
import { type Cast, type GrowthLife, type GrowthWorkload, type Program, type Stage, topicOf } from "./growth-stage.js";

export interface GrowthPlan {
  readonly workload: GrowthWorkload;
  /** The numbers of partitions, and the pauses before each growth. */
  readonly growths: readonly { readonly partitions: number; readonly pauseMs: number }[];
}

/** One topic during a run. */
interface Play {
  readonly stage: Stage;
  readonly cast: Cast;
  readonly writers: SimClient[];
  isPrepared: boolean;
  /** The number of growths that are complete. */
  growths: number;
  description: GrownTopic | undefined;
}

const RESTART_MS_MAX = 2_000;
const AIMED_FAULT_MS_MAX = 2_500;
/** The writers go on for this time after the last growth. */
const LAST_WRITES_MS = 1_000;

/** All clients of a run with `--growth`. */
export class GrowthClients implements ProtocolClients {
  readonly clients: SimClient[] = [];
  readonly #surroundings: Surroundings;
  readonly #plays: readonly Play[];
  readonly #figures: Record<string, number> = {};

  constructor(surroundings: Surroundings, plans: readonly GrowthPlan[]) {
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
    function* goals(): Generator<readonly [string, () => string[]]> {
      yield ["all growths are complete", () => plays.flatMap(({ description }) => (description ? [] : "one is not"))];
      world.after(LAST_WRITES_MS, "last writes", () => writers.forEach((writer) => writer.end()));
      yield ["every send is answered", () => writers.flatMap(({ name, isDone }) => (isDone ? [] : name))];
      for (const { stage, description } of plays) stage.grown = description;
      for (const { cast } of plays)
        for (const [claim, obstacles] of cast.goals()) yield [claim, () => obstacles().slice(0, 5)];
    }
    // A broken rule explains more than the goal that it keeps from being reached.
    const late = await ending.reach(goals()).catch((thrown: unknown) => thrown);
    if (late !== undefined && !(late instanceof Violation && late.invariant.includes("serves again"))) throw late;
    if (!ending.isDeceived()) for (const { cast } of plays) cast.check();
    if (late !== undefined) throw late;
  }

  addTo(tally: Tally): void {
    Object.assign(tally.protocol, this.#figures);
    const sent = this.#plays.flatMap(({ stage }) => [...stage.ledger.byValue.values()]);
    tally.protocol["keyed records"] = sent.filter(({ outcome }) => outcome === "acknowledged").length;
  }

  #play(plan: GrowthPlan): Play {
    const count = (what: string): void => {
      this.#figures[what] = (this.#figures[what] ?? 0) + 1;
    };
    const stage: Stage = {
      ...this.#surroundings,
      ledger: new KeyLedger(),
      areFaultsOver: false,
      growthMs: 0,
      grown: undefined,
      count,
    };
    const { topic } = plan.workload;
    const cast = plan.workload.begin(stage);
    const play: Play = { stage, cast, writers: [], isPrepared: false, growths: 0, description: undefined };
    const add = (programs: Cast["writers"], mayBegin = (): boolean => this.isReady): SimClient[] =>
      Object.entries(programs).map(([name, program]) => this.#client(stage, topic, name, program, mayBegin));
    add({ grower: (life) => grow(life, plan, play) }, stage.isReady);
    play.writers.push(...add(cast.writers));
    add(cast.readers);
    return play;
  }

  #client(stage: Stage, topic: string, role: string, program: Program, mayBegin: () => boolean): SimClient {
    const { world, network, brokers } = stage;
    const name = `${topic}-${role}`;
    const random = world.random(`client ${name}`);
    let runs = 0;
    const client: SimClient = new SimClient({
      world,
      network,
      name,
      brokers: brokers.map(({ address }) => address),
      connect: { ...timingOptions(1, 20_000), readAheadBytes: 64 * 1_024, adminTimeoutMs: 5_000 },
      startMemberHost: (ports) => startLocalMemberHost(ports),
      async work(life) {
        life.process.onDeath(
          () => void world.after(random.between(0, RESTART_MS_MAX), "restart", () => client.start()),
        );
        const own = { ...life, stage, random, topic: topicOf(life, topic) };
        for (; life.isOn(); await life.pause(100))
          if (mayBegin())
            await program({ ...own, name: `${role}.${++runs}` })
              .catch(ignoreRefusal)
              .catch(stage.onViolation);
      },
    });
    this.clients.push(client);
    return client;
  }
}

/** Prepares the topic, and grows it. */
async function grow(life: GrowthLife, { growths }: GrowthPlan, play: Play): Promise<void> {
  const { stage, topic } = life;
  if (!play.isPrepared) await play.cast.prepare?.(topic);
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
  stage.count("growths");
  if (++play.growths === growths.length) play.description = description;
}

/** Hits a broker when its view gets the growth or a fence, or just after. Random times seldom hit these moments. */
function aimFault({ stage, topic, random }: GrowthLife): void {
  const { world, network, brokers } = stage;
  const broker = random.pick(brokers.filter(({ routing }) => routing !== undefined));
  const { process, routing } = broker ?? {};
  const inject = (): void => {
    if (stage.areFaultsOver || broker === undefined || !process?.isAlive) return;
    const fault = random.pick(["kill", "power loss", "pause", "isolation"] as const) ?? "kill";
    if (fault === "kill") process.die();
    else if (fault === "power loss") process.machine.losePower();
    else if (fault === "pause") process.pause();
    else
      network.faults.isolate(
        process.name,
        brokers.flatMap((other) => (other === broker ? [] : other.machine.name)),
      );
    stage.count("aimed faults");
    world.after(random.between(50, AIMED_FAULT_MS_MAX), "heal", () => {
      if (fault === "pause") process.resume();
      else if (fault === "isolation") network.faults.heal();
      else broker.start();
    });
  };
  // The leaders of the children are the last change before a fence is proposed.
  let changes = 1 + random.below(8);
  const unwatch = routing?.view.watch(() => {
    if (--changes > 0) return;
    unwatch?.();
    world.after(random.between(0, 10), "aimed fault", inject);
  }, topic.name);
}
