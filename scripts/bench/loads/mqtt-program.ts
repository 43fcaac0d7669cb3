/** The MQTT clients of all systems. */
import { setTimeout as sleep } from "node:timers/promises";
import type { Qos } from "../../../src/protocols/mqtt/model/message.ts";
import { serveParent } from "../../../src/tools/bench/workers/worker-process.ts";
import { forEachNumber, perSecond, type Work } from "../scenario.ts";
import { Device, encodeMessage } from "./mqtt-device.ts";

export interface FlowPlan {
  /** Each has a name of its own. */
  readonly publishers: number;
  readonly subscribersEach: number;
  readonly qos: Qos;
  /** The messages of a publisher that are not yet acknowledged and delivered. */
  readonly inflight: number;
  readonly isLasting: boolean;
}

export type MqttCalls = typeof calls;
type Addresses = readonly string[];

const PATIENCE_MS = 120_000;
/** Many simultaneous requests share a commit. */
const FILLING_AT_ONCE = 1_000;
/** Mosquitto's queue of connections to accept has this length. */
const CONNECTING_AT_ONCE = 100;
const PORTS_PER_LOCAL_ADDRESS = 14_000;

const lanes: Lane[] = [];
const devices: Device[] = [];
const pick = (addresses: Addresses, number: number): string => addresses[number % addresses.length] ?? "";

/** A publisher that sends as fast as its messages arrive. */
class Lane {
  isRunning = false;
  readonly #plan: FlowPlan;
  readonly #publisher: Device;
  readonly #packet: Buffer;
  #deliveries = 0;

  constructor(plan: FlowPlan, name: string, publisher: Device, subscribers: readonly Device[]) {
    this.#plan = plan;
    this.#publisher = publisher;
    this.#packet = encodeMessage(name, plan.qos);
    publisher.onChange = () => this.send();
    for (const subscriber of subscribers) {
      subscriber.onChange = () => {
        this.#deliveries += subscriber.received;
        subscriber.received = 0;
        this.send();
      };
    }
  }

  /** The deliveries, or without subscribers the acknowledgements. */
  get count(): number {
    return this.#plan.subscribersEach === 0 ? this.#publisher.acknowledged : this.#deliveries;
  }

  get inflight(): number {
    const { sent, acknowledged } = this.#publisher;
    return sent - Math.min(acknowledged, Math.floor(this.count / Math.max(1, this.#plan.subscribersEach)));
  }

  send(): void {
    const room = this.#plan.inflight - this.inflight;
    if (this.isRunning && room > 0) this.#publisher.publish(Array(room).fill(this.#packet));
  }
}

/** Connects again until `prepare` succeeds, because a cluster refuses clients while it starts or elects. */
async function open(
  options: ConstructorParameters<typeof Device>[0],
  prepare = (device: Device) => device.connected(),
): Promise<Device> {
  for (const endMs = performance.now() + PATIENCE_MS; ; await sleep(50)) {
    const device = new Device(options);
    const timer = setTimeout(() => device.fail(`no answer within ${PATIENCE_MS} ms`), PATIENCE_MS);
    try {
      return await prepare(device);
    } catch (thrown) {
      if (performance.now() > endMs) throw thrown;
    } finally {
      clearTimeout(timer);
    }
  }
}

function checkConnections(): void {
  for (const { failure } of devices) if (failure !== undefined) throw failure;
}

const fleetDevice = (addresses: Addresses, number: number) => ({
  address: pick(addresses, number),
  clientId: `device-${number}`,
  isLasting: true,
});

const calls = {
  checkConnections,

  async untilServing(addresses: Addresses): Promise<void> {
    for (const [at, address] of addresses.entries()) (await open({ address, clientId: `first-${at}` })).drop();
  },

  /** A publisher and its subscribers use different addresses, if there are several. */
  async prepareFlow(addresses: Addresses, plan: FlowPlan): Promise<void> {
    const { publishers, subscribersEach, qos, isLasting } = plan;
    await forEachNumber(publishers, 10, async (lane) => {
      const name = `sensors/${lane}`;
      const subscribers: Device[] = [];
      await forEachNumber(subscribersEach, CONNECTING_AT_ONCE, async (at) => {
        const options = { address: pick(addresses, lane + 1), clientId: `subscriber-${lane}-${at}`, isLasting };
        subscribers.push(await open(options, (device) => device.subscribe(name, qos)));
      });
      const publisher = await open({ address: pick(addresses, lane), clientId: `publisher-${lane}`, isLasting });
      devices.push(publisher, ...subscribers);
      lanes.push(new Lane(plan, name, publisher, subscribers));
    });
  },

  /** The time includes the arrival of the last message. @throws Error if one is lost */
  async flow(durationMs: number): Promise<Work> {
    const total = (): number => lanes.reduce((sum, { count }) => sum + count, 0);
    const [startMs, before, cpu] = [performance.now(), total(), process.cpuUsage()];
    for (const lane of lanes) {
      lane.isRunning = true;
      lane.send();
    }
    await sleep(durationMs);
    for (const lane of lanes) lane.isRunning = false;
    for (const endMs = performance.now() + PATIENCE_MS; lanes.some(({ inflight }) => inflight > 0); await sleep(5)) {
      checkConnections();
      if (performance.now() > endMs) throw new Error(`messages have not arrived within ${PATIENCE_MS} ms`);
    }
    const [count, { user, system }] = [total() - before, process.cpuUsage(cpu)];
    return {
      count,
      figures: {
        "messages/s": perSecond(count, startMs),
        "CPU of the clients, µs per message": (user + system) / count,
      },
    };
  },

  /** Adds connections that have one subscription each. */
  addIdle(address: string, count: number): Promise<void> {
    const first = devices.length;
    return forEachNumber(count, CONNECTING_AT_ONCE, async (at) => {
      const block = Math.floor((first + at) / PORTS_PER_LOCAL_ADDRESS);
      const options = {
        address,
        clientId: `device-${first + at}`,
        ...(block > 0 && { localAddress: `127.0.0.${block + 1}` }),
      };
      devices.push(await open(options, (device) => device.subscribe(`commands/${first + at}`, 0)));
    });
  },

  /** Leaves offline sessions that have one subscription each. */
  fillSessions: (addresses: Addresses, from: number, to: number): Promise<void> =>
    forEachNumber(to - from, FILLING_AT_ONCE, async (at) => {
      (await open(fleetDevice(addresses, from + at), (device) => device.subscribe(`commands/${from + at}`, 1))).drop();
    }),

  fillRetained: (addresses: Addresses, count: number): Promise<void> =>
    forEachNumber(Math.ceil(count / FILLING_AT_ONCE), 6, async (block) => {
      const from = block * FILLING_AT_ONCE;
      const packets = Array.from({ length: Math.min(FILLING_AT_ONCE, count - from) }, (_, at) =>
        encodeMessage(`status/${from + at}`, 1, true),
      );
      const publisher = await open({ address: pick(addresses, block), clientId: `filler-${block}` }, (device) => {
        device.publish(packets);
        return device.until(({ acknowledged }) => acknowledged === packets.length);
      });
      publisher.drop();
    }),

  /**
   * Returns the time in which all these devices have resumed their sessions, received their retained messages, and
   * published.
   */
  async resume(addresses: Addresses, numbers: readonly number[]): Promise<number> {
    const startMs = performance.now();
    const resumeOne = async (number: number, at: number): Promise<void> => {
      const resumed = await open(
        { ...fleetDevice(addresses, number), address: pick(addresses, at) },
        async (device) => {
          device.publish([encodeMessage(`sensors/${number}`, 1)]);
          await device.subscribe(`status/${number}`, 0);
          return await device.until(({ acknowledged, received }) => acknowledged > 0 && received > 0);
        },
      );
      resumed.drop();
      if (!resumed.hadSession) throw new Error(`the session of device ${number} is lost`);
    };
    await Promise.all(numbers.map(resumeOne));
    return performance.now() - startMs;
  },
};

serveParent<MqttCalls>(calls);
