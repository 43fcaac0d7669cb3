import type { RandomStream } from "../../../../src/testing/kernel/random-stream.ts";
import type { SimBroker } from "../../../simulation/run/sim-broker.ts";
import { SimClient } from "../../../simulation/run/sim-client.ts";
import {
  type Ending,
  EVERY_BROKER,
  type ProtocolClients,
  type Surroundings,
} from "../../../simulation/run/simulated-protocol.ts";
import type { Tally } from "../../../simulation/run/tally.ts";
import { consume, poll } from "./amqp-consumers.ts";
import { AmqpHistory } from "./amqp-history.ts";
import { type AmqpPlan, SHARED, SINGLE, WORK } from "./amqp-plan.ts";
import { declareTopology, publishConfirmed, transact } from "./amqp-publishers.ts";
import { type AmqpContext, AmqpSession, type Phase } from "./amqp-session.ts";
import { BrokerContacts } from "./broker-contacts.ts";
import { checkAmqpSafety, findUnfinished } from "./check-amqp.ts";
import { Leftovers } from "./leftovers.ts";
import { holdLock, subscribe } from "./temporary-clients.ts";

interface AmqpClientsOptions extends Surroundings {
  readonly plan: AmqpPlan;
}

type Use = (session: AmqpSession, context: AmqpContext) => Promise<void>;

const RECONNECT_MS = 200;

/** All AMQP clients. Each uses one connection after the other, to any broker. */
export class AmqpClients implements ProtocolClients {
  readonly clients: readonly SimClient[];
  readonly history: AmqpHistory;
  /** Whether the exchanges and the stored queues exist. */
  isReady = false;
  readonly #options: AmqpClientsOptions;
  readonly #contacts: BrokerContacts;
  readonly #leftovers: Leftovers;
  #phase: Phase = "working";
  /** The processes that have a connection. */
  readonly #sessions = new Set<object>();
  #failovers = 0;
  #kills = 0;
  #atEndOfFaults: Record<string, number> | undefined;

  constructor(options: AmqpClientsOptions) {
    this.#options = options;
    const { world, network, brokers, plan } = options;
    const queues = plan.queues.map(({ name }) => name);
    this.history = new AmqpHistory(plan.queues);
    this.#contacts = new BrokerContacts(world, network, brokers);
    this.#leftovers = new Leftovers(brokers, queues);
    const isWorking = (): boolean => this.isReady && this.#phase === "working";
    const isDraining = (): boolean => this.#phase === "draining";
    const isConsuming = (): boolean => isWorking() || isDraining();
    const declare: Use = async (session, context) => {
      await declareTopology(session, context);
      this.isReady = true;
    };
    this.clients = [
      this.#create("declarer", () => options.isReady() && !this.isReady, declare),
      ...plan.publishers.map((each, at) =>
        this.#create(`publisher${at + 1}`, isWorking, (session, context) => publishConfirmed(session, context, each)),
      ),
      this.#create("transactor", isWorking, transact),
      ...[...queues, SHARED, SINGLE].map((queue, at) =>
        this.#create(`consumer${at + 1}`, queue === WORK ? isDraining : isConsuming, (session, context) =>
          consume(session, context, queue),
        ),
      ),
      this.#create("getter", isWorking, (session, context) => poll(session, context, SHARED)),
      ...[1, 2].map((number) => this.#create(`subscriber${number}`, isWorking, subscribe)),
      ...[1, 2].map((number) => this.#create(`locker${number}`, isWorking, holdLock)),
    ];
  }

  faultsEnded(): void {
    this.#atEndOfFaults = this.#figures();
    for (const client of this.clients) client.start();
  }

  /**
   * Waits until every kind of client has succeeded again, then until the queues are empty and the brokers hold nothing
   * of the clients.
   */
  async settle({ reach, until, timeout, mayBeHalted, isDeceived, areClocksSteady }: Ending): Promise<void> {
    let left: string[] = [];
    const isNothingLeft = (find: () => string[]): Promise<boolean> =>
      until(() => {
        left = find();
        return left.length === 0;
      });
    const hasProgressed = await isNothingLeft(() => this.#missingProgress());
    const isDrained = hasProgressed && (await isNothingLeft(() => this.#drain()));
    if (isDeceived()) return;
    checkAmqpSafety(this.history, { areClocksSteady });
    if (isDrained)
      await reach([EVERY_BROKER, ["a healed broker keeps nothing of AMQP clients", () => this.#leftovers.inMemory()]]);
    if (isDrained || mayBeHalted()) return;
    if (!hasProgressed) throw timeout(`AMQP clients see new ${left.join(", ")}`);
    throw findUnfinished(this.history) ?? timeout(`AMQP clients leave nothing behind (${left.join("; ")})`);
  }

  /** Returns the things that have not happened since the faults. A run therefore cannot pass without them. */
  #missingProgress(): string[] {
    return Object.entries(this.#figures()).flatMap(([what, count]) =>
      count > (this.#atEndOfFaults?.[what] ?? 0) ? [] : [what],
    );
  }

  /** Lets the consumers empty the queues and leave, one step with each call. Returns what is still there. */
  #drain(): string[] {
    const unfinished = findUnfinished(this.history);
    const isEmpty = this.#leftovers.stored(({ ready, unacknowledged }) => ready + unacknowledged === 0).length === 0;
    // No queue counts the dead letters that wait for a full target.
    this.#phase = isEmpty && unfinished === undefined ? "idle" : "draining";
    const stored = this.#leftovers.stored(
      ({ ready, unacknowledged, consumers }) => ready + unacknowledged + consumers === 0,
    );
    this.#leftovers.count();
    const sessions = this.#sessions.size === 0 ? [] : [`${this.#sessions.size} open connections`];
    return [
      ...(unfinished === undefined ? [] : [unfinished.subject]),
      ...stored,
      ...sessions,
      ...this.#leftovers.inMemory(),
    ];
  }

  addTo(tally: Tally): void {
    Object.assign(tally.protocol, this.#figures(), { "failovers under an open channel": this.#failovers });
    if (this.#kills > 0) tally.faults["kill after a delivery"] = this.#kills;
  }

  /** Kills only while all brokers run, so that the queues mostly have a quorum. */
  #aimAt({ process }: SimBroker, random: RandomStream): void {
    const { world, plan, brokers } = this.#options;
    if (
      plan.killOnceIn === undefined ||
      this.#atEndOfFaults !== undefined ||
      brokers.some(({ isRunning, isOff }) => !isRunning && !isOff)
    )
      return;
    if (!random.oneIn(plan.killOnceIn)) return;
    this.#kills += 1;
    world.after(0, "fault", () => process?.die());
  }

  #figures(): Record<string, number> {
    const { publishes, deliveries, subscriptions, holds, receivedReplies } = this.history;
    const confirmed = [...publishes.values()].filter(({ confirmedMs }) => confirmedMs !== undefined);
    return {
      confirms: confirmed.filter(({ transaction }) => transaction === undefined).length,
      commits: new Set(confirmed.flatMap(({ transaction }) => transaction ?? [])).size,
      deliveries: deliveries.length,
      redeliveries: deliveries.filter(({ redelivered }) => redelivered).length,
      "dead letters": deliveries.filter(({ death }) => death !== undefined).length,
      "temporary queues": subscriptions.length,
      locks: holds.length,
      "direct replies": receivedReplies.length,
    };
  }

  #create(name: string, isWanted: () => boolean, use: Use): SimClient {
    const { world, network, brokers, plan } = this.#options;
    const random = world.random(`client ${name}`);
    let names = 0;
    const shared = {
      world,
      brokers,
      plan,
      history: this.history,
      contacts: this.#contacts,
      random,
      aimAt: (leader: SimBroker) => this.#aimAt(leader, random),
      phase: () => this.#phase,
      newName: () => `${name}-${++names}`,
      countFailover: () => {
        this.#failovers += 1;
      },
    };
    return new SimClient({
      world,
      network,
      name: `amqp-${name}`,
      brokers: [],
      work: {
        withoutQuire: async (life) => {
          const context: AmqpContext = { ...shared, life };
          life.process.onDeath(() => this.#sessions.delete(life));
          for (; life.isOn(); await life.pause(RECONNECT_MS)) {
            if (!isWanted()) continue;
            this.#sessions.add(life);
            await AmqpSession.run(context, (session) => use(session, context)).catch((error: unknown) =>
              world.fail(error),
            );
            this.#sessions.delete(life);
          }
        },
      },
    });
  }
}
