/** The MQTT devices of the shared topic in a mixed run. Its keys are their MQTT topics. */
import type { RandomStream } from "../../../../src/testing/kernel/random-stream.ts";
import type { Guarantee, Reading } from "../../../simulation/checkers/ledger/reading.ts";
import type { FeatureContext } from "../../../simulation/run/mix/feature.ts";
import {
  type Cast,
  complainOf,
  drawKey,
  happens,
  type Life,
  newKey,
  pace,
  type Role,
  type RoleLife,
  type Stage,
} from "../../../simulation/run/stage/stage.ts";
import { Device, type DevicePlan } from "./device.ts";
import { type Arrival, MessageLedger, type Published, type Subscribed } from "./message-ledger.ts";
import { prepareMqtt } from "./prepare-mqtt.ts";

/** Matches the keys of one level. */
export const MAPPED_KEYS = "+";
const POLL_MS = 100;

const SUBSCRIBER = {
  hasExpiry: true,
  expiryUnitMs: 1_000,
  wants: ({ key }) => !key.includes("/"),
} satisfies Partial<Guarantee>;

interface Listener {
  subscribing?(): void;
  granted?(): void;
  /** @param askedMs the earliest time at which its delivery may have begun */
  deliver?(arrival: Arrival, askedMs: number): void;
}

/** Leaves the checks of messages to the ledger of the shared topic. The device still checks each packet. */
class SharedMessages extends MessageLedger {
  /** The broker has sent nothing without DUP before this time. */
  dialledMs = 0;
  readonly #stage: Stage;
  readonly #listener: Listener;

  constructor(stage: Stage, listener: Listener) {
    super(complainOf(stage, "MQTT"));
    this.#stage = stage;
    this.#listener = listener;
  }

  override count(what: string): void {
    this.#stage.count(`mqtt: ${what}`);
  }

  override acknowledged({ payload }: Published): void {
    this.#stage.ledger.byValue.get(payload)?.acknowledge();
    this.count("acknowledgements");
  }

  override subscribe(owner: string, qos: 1 | 2): Subscribed {
    this.#listener.subscribing?.();
    return super.subscribe(owner, qos);
  }

  override granted(): void {
    this.#listener.granted?.();
  }

  override hasCopies(payload: string): boolean {
    return this.#stage.ledger.byValue.get(payload)?.terms.mayRepeat === true;
  }

  override deliver(_: Subscribed, arrival: Arrival): void {
    this.#listener.deliver?.(arrival, arrival.dup === true ? 0 : this.dialledMs);
  }
}

/** A device whose state outlives its process. */
export class SharedDevice extends Device {
  readonly #messages: SharedMessages;

  constructor(stage: Stage, plan: DevicePlan, listener: Listener = {}) {
    const messages = new SharedMessages(stage, listener);
    super(plan, messages);
    this.#messages = messages;
  }

  /** Stays connected to any broker until `stop`, or the death of the process. */
  goOnline({ stage, process, random }: RoleLife): void {
    const dial = () => {
      this.#messages.dialledMs = stage.world.nowMs;
      const broker = random.pick(stage.brokers.filter(({ isOff }) => !isOff));
      return stage.network.portsOf(process).connectSocket(`${broker?.machine.name}:1883`);
    };
    process.onDeath(() => this.stop());
    this.connect({ process, dial });
  }

  /** Replaces the session with a clean one, because the MQTT workload checks that none is left. */
  async endSession(life: RoleLife): Promise<void> {
    this.stop({ saysGoodbye: true });
    const { subscribes: _, ...plan } = this.plan;
    const successor = new SharedDevice(life.stage, { ...plan, isClean: true });
    successor.goOnline(life);
    while (!successor.isConnected) await life.pause(POLL_MS);
    successor.stop({ saysGoodbye: true });
  }
}

export const drawDevice = (random: RandomStream, clientId: string, traits: Partial<DevicePlan>): DevicePlan => ({
  clientId,
  version: random.oneIn(3) ? 4 : 5,
  window: random.pick([3, 20]) ?? 3,
  answerMs: random.pick([0, 2, 20]) ?? 0,
  patienceMs: random.pick([2_500, 6_000]) ?? 2_500,
  ...traits,
});

/** The mapping keeps the first number of partitions, like that of a user who only grows the topic. */
export const mapSharedTopic = ({ stage }: Life): Promise<void> =>
  prepareMqtt(stage.brokers, { filter: MAPPED_KEYS, topic: stage.topic, partitions: 0 }, 2);

/** A device in a persistent session, which repeats its messages until they are acknowledged. */
export function publisher(stage: Stage, { random }: FeatureContext): Cast {
  const device = new SharedDevice(stage, drawDevice(random, "meter", { version: 5 }));
  const enqueue = (life: RoleLife): void => {
    const expirySeconds = life.random.oneIn(8) ? 1 + life.random.below(2) : undefined;
    const qos = expirySeconds === undefined && life.random.oneIn(2) ? 1 : 2;
    const terms = { followsFences: false, mayRepeat: qos === 1, expiresMs: expirySeconds && expirySeconds * 1_000 };
    const sent = stage.ledger.begin(expirySeconds === undefined ? drawKey(life, 4) : newKey(life), "plain", terms);
    device.enqueue({ name: sent.key, payload: sent.value, qos, retain: false, expirySeconds });
  };
  const publish = async (life: RoleLife): Promise<void> => {
    device.goOnline(life);
    for (; life.isOn(); await pace(life, 400)) {
      for (let left = device.unsent > 0 ? 0 : 1 + life.random.below(2); left > 0; left--) enqueue(life);
      if (happens(life, 20)) device.reconnect();
    }
    while (!device.isIdle) await life.pause(POLL_MS);
    await device.endSession(life);
  };
  return { prepare: mapSharedTopic, writers: { "mqtt-publisher": { withoutQuire: publish } } };
}

/** Notes the live messages of a subscription. Records of other protocols have QoS 1. */
function listenerOf(stage: Stage, reading: Reading, figure: string): Listener {
  // An open transaction holds the start of a subscription back.
  reading.beginsAtEnd({ mayGetOlder: true });
  return {
    granted: () => reading.hasBegun(),
    deliver({ payload, retain }, askedMs) {
      if (!retain) reading.take(payload, askedMs);
      stage.count(figure);
    },
  };
}

/** A device that is offline for most of the time, and in half of the runs two more that share a subscription. */
export function persistentSessions(stage: Stage, { random }: FeatureContext): Cast {
  const readings: Reading[] = [];
  const devicesOf = (names: readonly string[], filter: string, order: Guarantee["order"], figure: string) => {
    const reading = stage.ledger.reading(`MQTT ${filter}`, { ...SUBSCRIBER, order, delivery: "at least once" });
    readings.push(reading);
    const listener = listenerOf(stage, reading, figure);
    const subscribes = { filter, qos: random.oneIn(2) ? 1 : 2 } as const;
    return names.map((name) => new SharedDevice(stage, drawDevice(random, name, { subscribes }), listener));
  };
  const present = new Set([
    ...devicesOf(["hub"], MAPPED_KEYS, "key", "mqtt: messages in a persistent session"),
    ...(random.oneIn(2)
      ? devicesOf(["crew1", "crew2"], `$share/crew/${MAPPED_KEYS}`, "none", "mqtt: shared deliveries")
      : []),
  ]);
  let isLeaving = false;
  const roleOf = (device: SharedDevice): Role => ({
    async withoutQuire(life) {
      if (!present.has(device)) return await life.pause(10_000);
      device.goOnline(life);
      await life.pause(life.random.between(300, 2_000));
      if (!stage.areFaultsOver) {
        device.stop({ saysGoodbye: life.random.oneIn(2) });
        return await life.pause(life.random.between(0, 7_000));
      }
      while (!isLeaving) await life.pause(POLL_MS);
      await device.endSession(life);
      present.delete(device);
    },
  });
  return {
    prepare: mapSharedTopic,
    readers: Object.fromEntries([...present].map((device) => [`mqtt-${device.plan.clientId}`, roleOf(device)])),
    *goals() {
      yield ["persistent MQTT sessions get their messages", () => readings.flatMap((reading) => reading.missing())];
      isLeaving = true;
      yield ["persistent MQTT sessions end", () => [...present].map(({ plan }) => plan.clientId)];
    },
  };
}

/** A device whose subscription begins again with each connection. */
export function cleanSessions(stage: Stage, { random }: FeatureContext): Cast {
  let session: Listener = {};
  const plan = drawDevice(random, "panel", { isClean: true, subscribes: { filter: MAPPED_KEYS, qos: 1 } });
  const device = new SharedDevice(stage, plan, {
    subscribing() {
      const guarantee = { ...SUBSCRIBER, order: "key", delivery: "exactly once" } as const;
      const reading = stage.ledger.reading("a clean MQTT session", guarantee);
      session = listenerOf(stage, reading, "mqtt: messages in clean sessions");
    },
    granted: () => session.granted?.(),
    deliver: (arrival, askedMs) => session.deliver?.(arrival, askedMs),
  });
  const watch = async (life: RoleLife): Promise<void> => {
    device.goOnline(life);
    while (life.isOn() && !happens(life, 25)) await life.pause(250);
    device.stop();
  };
  return { prepare: mapSharedTopic, readers: { "mqtt-panel": { withoutQuire: watch } } };
}
