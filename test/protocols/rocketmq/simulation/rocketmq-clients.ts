import { DEAD_LETTER_HEADER } from "../../../../src/base/queues/dead-letter-headers.ts";
import { bytes, type ReceivedRecord } from "../../../../src/client/index.ts";
import { RocketmqHeader } from "../../../../src/protocols/rocketmq/listener/headers.ts";
import { deadLetterTopicOf, groupOf } from "../../../../src/protocols/rocketmq/listener/names.ts";
import type { Complain } from "../../../simulation/checkers/violation.ts";
import { Violation } from "../../../simulation/checkers/violation.ts";
import { moveLeader } from "../../../simulation/run/move-leader.ts";
import { slackMsOf } from "../../../simulation/run/plan.ts";
import { ignoreRefusal } from "../../../simulation/run/queues/sim-worker.ts";
import { type ClientLife, SimClient, type SocketLife, timingOptions } from "../../../simulation/run/sim-client.ts";
import {
  coreOf,
  type Ending,
  type Goal,
  type ProtocolClients,
  type Surroundings,
} from "../../../simulation/run/simulated-protocol.ts";
import { stateComparer } from "../../../simulation/run/state-comparer.ts";
import type { Tally } from "../../../simulation/run/tally.ts";
import { leftovers, stateOf } from "./broker-states.ts";
import { dialAll, RocketmqCalls } from "./rocketmq-calls.ts";
import { consume } from "./rocketmq-consumer.ts";
import { RocketmqLedger } from "./rocketmq-ledger.ts";
import { RETRY_MS, type RocketmqLife, type RocketmqRun } from "./rocketmq-life.ts";
import { LETTERS, type RocketmqGroup, type RocketmqPlan, TOPIC } from "./rocketmq-plan.ts";
import { produce } from "./rocketmq-producer.ts";

interface RocketmqClientsOptions extends Surroundings {
  readonly plan: RocketmqPlan;
}

const PRODUCERS = ["producer1", "producer2"];
const COMPARE_MS = 500;

const resourceOf = ({ name }: RocketmqGroup) => ({ name, resourceNamespace: "" });

/**
 * Two producers, two consumers for each group, and a Quire client that prepares the groups and reads the log and the
 * dead letters.
 */
export class RocketmqClients implements ProtocolClients {
  readonly clients: readonly SimClient[];
  readonly ledger: RocketmqLedger;
  /** Whether the prepared groups exist. */
  isReady = false;
  readonly #options: RocketmqClientsOptions;
  readonly #run: RocketmqRun;
  readonly #compare: () => void;
  /** The topics that the auditor is asked to read. */
  readonly #unread = new Set<string>();

  constructor(options: RocketmqClientsOptions) {
    this.#options = options;
    const { world, network, brokers, plan } = options;
    const slackMs = slackMsOf(plan.isTimeCertain);
    this.ledger = new RocketmqLedger({
      groups: plan.groups,
      now: () => world.nowMs,
      slackMs,
      complain: this.#complain,
    });
    this.#run = {
      plan,
      ledger: this.ledger,
      phase: "faults",
      sending: new Set(PRODUCERS),
      runningBrokers: () => brokers.flatMap(({ process }) => (process?.isAlive ? process : [])),
      awaitsSlowHandler: plan.hasSlowHandler,
    };
    this.#compare = stateComparer(brokers, stateOf, (text) =>
      this.#complain("all replicas have the same leases and half messages", text),
    );
    const addresses = brokers.map(({ address }) => address);
    this.clients = [
      new SimClient({
        world,
        network,
        name: "rocketmq-auditor",
        brokers: addresses,
        connect: timingOptions(1, 30_000),
        work: (life) => this.#audit(life),
      }),
      ...PRODUCERS.map((name) => this.#clientOf(name, (life) => produce(life, name))),
      ...plan.groups.flatMap((group) =>
        [1, 2].map((number) => this.#clientOf(`${group.name}${number}`, (life) => consume(life, group))),
      ),
    ];
  }

  faultsEnded(): void {
    this.#run.phase = "calm";
    for (const client of this.clients) client.start();
  }

  settle(ending: Ending): Promise<boolean> {
    return ending.reach(this.#goals());
  }

  addTo(tally: Tally): void {
    Object.assign(tally.protocol, this.ledger.figures);
  }

  /** The last messages make a run fail in which nothing works. */
  *#goals(): Generator<Goal> {
    const { brokers, plan } = this.#options;
    const { sending } = this.#run;
    yield ["every call is answered", () => [...sending]];
    this.#run.phase = "last";
    for (const name of PRODUCERS) sending.add(name);
    yield ["messages of all kinds are accepted", () => [...sending]];
    yield ["no message, lease or half message is left", () => leftovers(coreOf(brokers), plan)];
    this.#unread.add(TOPIC);
    for (const group of plan.groups)
      this.#unread.add(group.isPrepared ? LETTERS : deadLetterTopicOf(resourceOf(group)));
    yield ["the log and the dead letters can be read", () => [...this.#unread]];
    this.ledger.checkAtEnd();
    this.#compare();
  }

  /** A report clips long lines, so each further line of `text` becomes evidence. */
  readonly #complain: Complain = (invariant, text) => {
    const [actual = "", ...evidence] = text.split("\n");
    this.#options.onViolation(
      new Violation({ invariant, subject: "RocketMQ", expected: "no exception", actual, evidence }),
    );
  };

  #clientOf(name: string, program: (life: RocketmqLife) => Promise<void>): SimClient {
    const { world, network } = this.#options;
    const random = world.random(`client ${name}`);
    const fail = (error: unknown): void => world.fail(error);
    const withoutQuire = async (life: SocketLife): Promise<void> => {
      while (!this.isReady) await life.pause(RETRY_MS);
      const channels = dialAll(this.#options, life.process);
      const calls = new RocketmqCalls({ process: life.process, random, channels, complain: this.#complain });
      await program({
        ...life,
        run: this.#run,
        calls,
        random,
        now: () => world.nowMs,
        detach: (work) => void work.catch(fail),
      }).catch(fail);
    };
    return new SimClient({ world, network, name: `rocketmq-${name}`, brokers: [], work: { withoutQuire } });
  }

  async #audit(life: ClientLife): Promise<void> {
    for (; life.isOn(); await life.pause(COMPARE_MS)) {
      if (!this.isReady) await this.#prepare(life).catch(ignoreRefusal);
      this.#compare();
      for (const topic of this.#unread) await this.#read(life, topic).catch(ignoreRefusal);
    }
  }

  async #prepare({ quire }: ClientLife): Promise<void> {
    await quire.topic(LETTERS).describe();
    for (const group of this.#options.plan.groups.filter(({ isPrepared }) => isPrepared)) {
      const retries = { attempts: group.attemptsMax, delayMsMin: 100, delayMsMax: 1_000 };
      await quire
        .topic(TOPIC)
        .queue(groupOf(resourceOf(group)))
        .create({ from: "earliest", retries, deadLetterTopic: LETTERS, ...(group.isFifo && { order: "key" }) });
    }
    this.isReady = true;
    this.#moveLeaders();
  }

  async #read({ quire }: ClientLife, topic: string): Promise<void> {
    // A group without dead letters may have no topic for them.
    if (this.#options.brokers.some(({ routing }) => routing?.view.topic(topic) !== undefined))
      for await (const record of quire.topic(topic, { serializer: bytes }).read({ from: "earliest", to: "latest" }))
        this.#found(record);
    this.#unread.delete(topic);
  }

  #found({ value, headers, partition, offset }: ReceivedRecord<Uint8Array>): void {
    if (headers.some(({ key }) => key === RocketmqHeader.recalls)) return;
    const origin = (name: string): string | undefined =>
      headers.find(({ key }) => key === DEAD_LETTER_HEADER + name)?.value.toString();
    const sent = this.ledger.identify(Buffer.from(value).toString(), value);
    if (sent === undefined) return;
    this.ledger.logged(sent, `${origin("partition") ?? partition}/${origin("offset") ?? offset}`);
    const group = this.#options.plan.groups.find((each) => groupOf(resourceOf(each)) === origin("group"));
    if (group !== undefined) this.ledger.deadLettered(group, sent, Number(origin("attempts")));
  }

  #moveLeaders(): void {
    const { world, brokers, plan } = this.#options;
    if (this.#run.phase !== "faults") return;
    const random = world.random("rocketmq transfers");
    moveLeader(brokers, random, { stateOf, onMoved: () => this.ledger.count("moved leaders") });
    world.after(random.between(0, 2 * plan.transferMs), "fault", () => this.#moveLeaders());
  }
}
