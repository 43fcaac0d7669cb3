import type { RandomStream } from "../../../../src/testing/kernel/random-stream.ts";
import { Violation } from "../../../simulation/checkers/violation.ts";
import { moveLeader } from "../../../simulation/run/move-leader.ts";
import { ignoreRefusal } from "../../../simulation/run/queues/sim-worker.ts";
import { type ClientLife, SimClient, type SocketLife } from "../../../simulation/run/sim-client.ts";
import {
  coreOf,
  type Ending,
  EVERY_BROKER,
  type Goal,
  type ProtocolClients,
  type Surroundings,
} from "../../../simulation/run/simulated-protocol.ts";
import { stateComparer } from "../../../simulation/run/state-comparer.ts";
import type { Tally } from "../../../simulation/run/tally.ts";
import { Closed, RawClient } from "../support/raw-client.ts";
import { leftovers, mqttStateOf } from "./broker-states.ts";
import { Device } from "./device.ts";
import { MessageLedger } from "./message-ledger.ts";
import { MAPPED, type MqttPlan } from "./mqtt-plan.ts";
import { prepareMqtt } from "./prepare-mqtt.ts";
import { RebootingDevice } from "./rebooting-device.ts";

interface MqttClientsOptions extends Surroundings {
  readonly plan: MqttPlan;
}

const POLL_MS = 200;
const COMPARE_MS = 500;
/** A broker that stays paused or cut off never answers. */
const ANSWER_MS_MAX = 5_000;

/** All devices. Each uses one connection after the other, to any broker. */
export class MqttClients implements ProtocolClients {
  readonly clients: readonly SimClient[];
  readonly ledger: MessageLedger;
  /** Whether the coordinators and the mapping exist. */
  isReady = false;
  readonly #options: MqttClientsOptions;
  readonly #devices: readonly Device[];
  readonly #rebooting: RebootingDevice;
  readonly #compare: () => void;
  #phase: "faults" | "calm" | "leaving" | "ended" = "faults";

  constructor(options: MqttClientsOptions) {
    this.#options = options;
    const { world, network, brokers, plan, onViolation } = options;
    this.ledger = new MessageLedger((invariant, actual) =>
      onViolation(new Violation({ invariant, subject: "MQTT", expected: "no exception", actual, evidence: [] })),
    );
    this.#compare = stateComparer(brokers, mqttStateOf, (text) =>
      this.ledger.complain("all replicas have the same sessions and retained messages", text),
    );
    this.#devices = plan.devices.map((each) => new Device(each, this.ledger));
    this.#rebooting = new RebootingDevice(this.ledger);
    const reboot = (life: SocketLife): Promise<void> =>
      this.#reboot(life, world.random("client box")).catch((error: unknown) => world.fail(error));
    this.clients = [
      new SimClient({ world, network, name: "box", brokers: [], work: { withoutQuire: reboot } }),
      new SimClient({
        world,
        network,
        name: "installer",
        brokers: brokers.map(({ address }) => address),
        work: (life) => this.#install(life),
      }),
      ...this.#devices.map((device) => {
        const name = device.plan.clientId;
        const random = world.random(`client ${name}`);
        const withoutQuire = (life: SocketLife): Promise<void> =>
          this.#live(device, life, random).catch((error: unknown) => world.fail(error));
        return new SimClient({ world, network, name: `mqtt-${name}`, brokers: [], work: { withoutQuire } });
      }),
    ];
  }

  faultsEnded(): void {
    this.#phase = "calm";
    for (const client of this.clients) client.start();
  }

  settle(ending: Ending): Promise<boolean> {
    this.#rebooting.areBootsOrdered = ending.areClocksSteady && !ending.hasClockJumped;
    return ending.reach(this.#goals());
  }

  addTo(tally: Tally): void {
    Object.assign(tally.protocol, this.ledger.figures);
  }

  /** The last messages and wills make a run fail in which nothing works. */
  *#goals(): Generator<Goal> {
    const { brokers } = this.#options;
    const devices = this.#devices;
    const publishers = devices.filter(({ plan }) => plan.willDelaySeconds !== undefined);
    const watchers = devices.filter(({ plan }) => plan.clientId === "archive");
    const unfinished = (): string[] => [
      ...devices.flatMap(({ isIdle, plan }) => (isIdle ? [] : [`${plan.clientId} waits`])),
      ...this.ledger.missing(),
    ];
    yield ["every message is acknowledged and delivered", unfinished];
    for (const publisher of publishers) for (const qos of [1, 2] as const) publisher.publish(qos, { name: qos - 1 });
    yield ["new messages are delivered", () => [...unfinished(), ...leftovers(coreOf(brokers))]];
    const wills = publishers.map((publisher) => publisher.willOf(publisher.connections));
    for (const publisher of publishers) publisher.stop();
    yield ["wills are sent", () => wills.filter((will) => !watchers.some(({ received }) => received.includes(will)))];
    this.#phase = "leaving";
    yield ["ended sessions leave nothing behind", () => leftovers(coreOf(brokers), { withSessions: true })];
    this.#phase = "ended";
    yield ["the order of wills is checked", () => (this.#rebooting.isChecked ? [] : ["the log is not read"])];
    yield EVERY_BROKER;
    yield ["a healed broker keeps nothing of ended sessions", () => leftovers(brokers, { withSessions: true })];
    this.#compare();
  }

  async #install({ quire, isOn, pause }: ClientLife): Promise<void> {
    const prepare = async (): Promise<void> => {
      await quire.topic(MAPPED.topic).create({ partitions: MAPPED.partitions, replicas: 3, ifNotExists: true });
      await prepareMqtt(this.#options.brokers, MAPPED, this.#options.plan.coordinators);
      this.isReady = true;
      this.#transferLeaders(this.#options.world.random("mqtt transfers"));
    };
    for (; isOn(); await pause(COMPARE_MS)) {
      if (this.isReady) this.#compare();
      else await prepare().catch(ignoreRefusal);
      if (this.#phase === "ended" && !this.#rebooting.isChecked)
        await this.#rebooting.check(quire).catch(ignoreRefusal);
    }
  }

  async #reboot(life: SocketLife, random: RandomStream): Promise<void> {
    while (!this.isReady) await life.pause(POLL_MS);
    while (this.#phase === "faults")
      await this.#rebooting.boot(
        life.connectSocket(`${random.pick(this.#options.brokers)?.machine.name}:1883`),
        life,
        random,
      );
  }

  #transferLeaders(random: RandomStream): void {
    const { world, brokers, plan } = this.#options;
    if (this.#phase !== "faults") return;
    moveLeader(brokers, random, { stateOf: mqttStateOf, onMoved: () => this.ledger.count("moved leaders") });
    world.after(random.between(0, 2 * plan.transferMs), "fault", () => this.#transferLeaders(random));
  }

  async #live(device: Device, { process, pause, connectSocket }: SocketLife, random: RandomStream): Promise<void> {
    const { brokers, plan } = this.#options;
    const dial = () => connectSocket(`${random.pick(brokers)?.machine.name}:1883`);
    process.onDeath(() => device.stop());
    while (!this.isReady) await pause(POLL_MS);
    // Some devices subscribe during the faults, when there are retained messages.
    if (device.connections === 0 && random.oneIn(3)) await pause(random.between(0, 8_000));
    device.connect({ process, dial });
    for (; this.#phase === "faults"; await pause(random.between(0, 2 * plan.pauseMs))) {
      const burst = device.plan.willDelaySeconds === undefined || device.unsent > 0 ? 0 : 1 + random.below(4);
      for (let left = burst; left > 0; left--)
        device.publish(random.pick([0, 1, 1, 2, 2, 2] as const) ?? 0, {
          name: random.below(2),
          retain: random.oneIn(3),
        });
      if (random.fraction() < plan.pauseMs / plan.connectionMs) this.#moveSoon(device, process.clock, random);
    }
    while (this.#phase === "calm") await pause(POLL_MS);
    device.stop({ saysGoodbye: true });
    while (!(await endSession(new RawClient(dial()), device.plan.clientId, process))) await pause(POLL_MS);
  }

  /** Ends the connection right after one of its next packets, which is mostly within an exchange. */
  #moveSoon(device: Device, clock: SocketLife["process"]["clock"], random: RandomStream): void {
    let packets = 1 + random.below(3);
    const move = (): void => {
      if (this.#phase !== "faults") return;
      if (random.oneIn(3)) device.connect();
      else device.reconnect({ afterMs: random.pick([0, 50, 1_500]) ?? 0, saysGoodbye: random.oneIn(3) });
    };
    device.onChange = () => void (--packets === 0 && clock.after(random.between(0, 5), move));
  }
}

async function endSession(client: RawClient, clientId: string, { clock }: SocketLife["process"]): Promise<boolean> {
  const timeout = clock.after(ANSWER_MS_MAX, () => client.close());
  try {
    await client.connect({ clientId });
    await client.disconnect();
    return true;
  } catch (thrown) {
    if (thrown instanceof Closed) return false;
    throw thrown;
  } finally {
    timeout.cancel();
  }
}
