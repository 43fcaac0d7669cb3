import { bytes } from "../../../../../src/client/index.ts";
import { findState, PartitionState } from "../../../../../src/core/broker/partition/partition-state.ts";
import { QueueState } from "../../../../../src/core/broker/queues/state/queue-state.ts";
import { deadLetterTopicOf } from "../../../../../src/protocols/rocketmq/listener/remoting/names.ts";
import { ROCKETMQ_REMOTING } from "../../../../../src/protocols/rocketmq/model/rocketmq-settings.ts";
import { HalfState } from "../../../../../src/protocols/rocketmq/state/half-state.ts";
import { type Complain, Violation } from "../../../../simulation/checkers/violation.ts";
import { moveLeader } from "../../../../simulation/run/move-leader.ts";
import { slackMsOf } from "../../../../simulation/run/plan.ts";
import { ignoreRefusal } from "../../../../simulation/run/queues/sim-worker.ts";
import type { SimBroker } from "../../../../simulation/run/sim-broker.ts";
import { type ClientLife, SimClient, type SocketLife, timingOptions } from "../../../../simulation/run/sim-client.ts";
import {
  coreOf,
  type Ending,
  type Goal,
  type ProtocolClients,
  type Surroundings,
} from "../../../../simulation/run/simulated-protocol.ts";
import { type StateOf, stateComparer } from "../../../../simulation/run/state-comparer.ts";
import type { Tally } from "../../../../simulation/run/tally.ts";
import { stateOf } from "../broker-states.ts";
import { RETRY_MS } from "../rocketmq-life.ts";
import { consume } from "./remoting-consumer.ts";
import { RemotingLedger } from "./remoting-ledger.ts";
import type { RemotingLife, RemotingRun } from "./remoting-life.ts";
import { GROUPS, type RemotingPlan, scaleBrokerTimes, TOPIC } from "./remoting-plan.ts";
import { produce } from "./remoting-producer.ts";

interface RemotingClientsOptions extends Surroundings {
  readonly plan: RemotingPlan;
}

const PRODUCERS = ["producer1", "producer2"];
const COMPARE_MS = 500;
const SOME_STATE = { isEmpty: false, encode: () => Buffer.alloc(0) };
const anyLeader: StateOf = () => SOME_STATE;
/** It keeps the times of locks. */
const controller: StateOf = ({ machine }) => (machine instanceof PartitionState ? undefined : SOME_STATE);

/** Two producers, the consumers of two groups, and a Quire client that reads the log and the dead letters. */
export class RemotingClients implements ProtocolClients {
  readonly clients: readonly SimClient[];
  /** The groups and their topics begin during the faults. */
  readonly isReady = true;
  readonly #options: RemotingClientsOptions;
  readonly #run: RemotingRun;
  readonly #compare: () => void;
  /** The topics that the auditor is asked to read. */
  readonly #unread = new Set<string>();

  constructor(options: RemotingClientsOptions) {
    this.#options = options;
    const { world, network, brokers, plan } = options;
    scaleBrokerTimes();
    const slackMs = slackMsOf(plan.isTimeCertain);
    this.#run = {
      plan,
      ledger: new RemotingLedger({ now: () => world.nowMs, slackMs, complain: this.#complain }),
      nameServers: brokers.map(({ machine }) => `${machine.name}:${ROCKETMQ_REMOTING.usualPort}`),
      phase: "faults",
      sending: new Set(PRODUCERS),
    };
    this.#compare = stateComparer(brokers, stateOf, (text) =>
      this.#complain("all replicas have the same delayed and half messages", text),
    );
    this.clients = [
      new SimClient({
        world,
        network,
        name: "remoting-auditor",
        brokers: brokers.map(({ address }) => address),
        connect: timingOptions(1, 30_000),
        work: (life) => this.#audit(life),
      }),
      ...PRODUCERS.map((name) => this.#clientOf(name, (life) => produce(life, name))),
      ...GROUPS.flatMap((group) =>
        Array.from({ length: group.consumers }, (_, at) =>
          this.#clientOf(`${group.name}${at + 1}`, (life) => consume(life, group)),
        ),
      ),
    ];
    world.after(plan.transferMs, "fault", () => this.#moveLeaders());
  }

  faultsEnded(): void {
    this.#run.phase = "calm";
    for (const client of this.clients) client.start();
  }

  settle(ending: Ending): Promise<boolean> {
    return ending.reach(this.#goals());
  }

  addTo(tally: Tally): void {
    Object.assign(tally.protocol, this.#run.ledger.log.figures);
  }

  /** The last messages make a run fail in which nothing works. */
  *#goals(): Generator<Goal> {
    const { sending, ledger } = this.#run;
    const unread = () => [...this.#unread];
    yield ["every send is answered", () => [...sending]];
    this.#run.phase = "last";
    for (const name of PRODUCERS) sending.add(name);
    yield ["messages of all kinds are accepted", () => [...sending]];
    yield ["no delayed or half message is left", () => waiting(coreOf(this.#options.brokers))];
    this.#unread.add(TOPIC);
    yield ["the log can be read", unread];
    ledger.log.checkAtEnd();
    yield ["each group handles every message, or gives it up", () => ledger.unfinished()];
    for (const { name } of GROUPS) this.#unread.add(deadLetterTopicOf(name));
    yield ["the dead letters can be read", unread];
    ledger.checkDeadLetters();
    this.#compare();
  }

  readonly #complain: Complain = (invariant, text) => {
    const [actual = "", ...evidence] = text.split("\n");
    this.#options.onViolation(
      new Violation({ invariant, subject: "RocketMQ Remoting", expected: "no exception", actual, evidence }),
    );
  };

  #clientOf(name: string, program: (life: RemotingLife<RemotingRun>) => Promise<void>): SimClient {
    const { world, network, isReady } = this.#options;
    const random = world.random(`client ${name}`);
    const fail = (error: unknown): void => world.fail(error);
    const detach = (work: Promise<unknown>): void => void work.catch(fail);
    const withoutQuire = async (life: SocketLife): Promise<void> => {
      while (!isReady()) await life.pause(RETRY_MS);
      await program({ ...life, run: this.#run, random, now: () => world.nowMs, detach }).catch(fail);
    };
    return new SimClient({ world, network, name: `remoting-${name}`, brokers: [], work: { withoutQuire } });
  }

  async #audit(life: ClientLife): Promise<void> {
    for (; life.isOn(); await life.pause(COMPARE_MS)) {
      this.#compare();
      for (const topic of this.#unread) await this.#read(life, topic).catch(ignoreRefusal);
    }
  }

  async #read({ quire }: ClientLife, topic: string): Promise<void> {
    const { ledger } = this.#run;
    const group = GROUPS.find(({ name }) => deadLetterTopicOf(name) === topic);
    // A group without dead letters has no topic for them.
    if (this.#options.brokers.some(({ routing }) => routing?.view.topic(topic) !== undefined)) {
      for await (const record of quire.topic(topic, { serializer: bytes }).read({ from: "earliest", to: "latest" })) {
        const sent = ledger.log.identify(Buffer.from(record.value).toString(), record.value);
        if (sent === undefined) return;
        if (group === undefined) ledger.logged(sent, record);
        else ledger.deadLettered(group, sent);
      }
    }
    this.#unread.delete(topic);
  }

  #moveLeaders(): void {
    const { world, brokers, plan, isReady } = this.#options;
    if (this.#run.phase !== "faults") return;
    const random = world.random("remoting transfers");
    const onMoved = (): void => this.#run.ledger.log.count("moved leaders");
    if (isReady()) moveLeader(brokers, random, { stateOf: random.oneIn(2) ? controller : anyLeader, onMoved });
    world.after(random.between(0, 2 * plan.transferMs), "fault", () => this.#moveLeaders());
  }
}

const isOwn = ({ name }: { readonly name: string }): boolean =>
  [TOPIC, ...GROUPS.map((group) => group.name)].some((part) => name.includes(part));

/** Returns what waits in the topic, in those of its groups, and in their companions. */
function waiting(brokers: readonly SimBroker[]): string[] {
  const view = brokers.find(({ routing }) => routing?.view.topic(TOPIC))?.routing?.view;
  if (view === undefined) return ["no broker knows the topic"];
  const topics = view.topics().filter(isOwn);
  return topics.flatMap(({ name: topic, partitions }) =>
    Array.from({ length: partitions }).flatMap((_, partition) => {
      const id = view.partition({ topic, partition })?.replicaSetId;
      if (id === undefined) return `${topic}/${partition} is unknown`;
      const leader = brokers.map(({ replicas }) => replicas?.get(id)).find((replica) => replica?.serving);
      if (!leader) return `${topic}/${partition} lacks its leader`;
      const halves = [...(findState(leader, HalfState)?.messages.values() ?? [])];
      const groups = [...(findState(leader, QueueState)?.groups.values() ?? [])];
      return [
        ...halves.map(({ messageId }) => `${messageId} is undecided`),
        ...groups.flatMap((group) => {
          const offset = group.nextUnfinished(0);
          return offset < leader.highWatermark ? `${topic}/${partition}/${offset} is not moved` : [];
        }),
      ];
    }),
  );
}
