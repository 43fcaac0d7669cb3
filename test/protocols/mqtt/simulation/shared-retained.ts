/** Retained messages that a service writes to the shared topic, as keyed records. */
import type { Sent } from "../../../simulation/checkers/ledger/sent.ts";
import type { FeatureContext } from "../../../simulation/run/mix/feature.ts";
import {
  type Cast,
  complainOf,
  drawKey,
  type Life,
  noteOutcome,
  pace,
  type RoleLife,
  type Stage,
} from "../../../simulation/run/stage/stage.ts";
import { drawDevice, MAPPED_KEYS, mapSharedTopic, SharedDevice } from "./shared-topic.ts";

const headers = { "mqtt-retain": "true" };

/**
 * The service sets a value, subscribes at once, and sets it again. No value may be missing between the retained message
 * and the live ones. After the last write, a new subscriber must get the last value of each key.
 */
export function retainedMessages(stage: Stage, { random }: FeatureContext): Cast {
  const { byKey, byValue } = stage.ledger;
  const keys = new Set<string>();
  /** Returns the acknowledged values that follow the newest one of a subscriber. */
  const after = (key: string, newest: Sent | undefined): Sent[] => {
    const all = byKey.get(key) ?? [];
    // A record with an unknown outcome may have been written after any other.
    if (newest?.outcome === "unknown") return [];
    return all
      .slice(newest === undefined ? 0 : all.indexOf(newest) + 1)
      .filter((sent) => sent.outcome === "acknowledged");
  };
  const subscriberOf = (clientId: string) => {
    const newest = new Map<string, Sent>();
    const plan = drawDevice(random, clientId, { isClean: true, subscribes: { filter: MAPPED_KEYS, qos: 1 } });
    const device = new SharedDevice(stage, plan, {
      subscribing: () => newest.clear(),
      deliver({ name, payload, retain }) {
        const sent = byValue.get(payload);
        if (sent === undefined || !keys.has(name)) return;
        if (retain) stage.count("mqtt: retained messages");
        const before = newest.get(name);
        const place = after(name, before).indexOf(sent);
        if (before !== undefined && place > 0) {
          const invariant = "no value is missing between a retained message and the live ones";
          complainOf(stage, "MQTT")(invariant, `${payload} follows ${before.value}`);
        }
        if (before === undefined || place >= 0 || sent.outcome === "unknown") newest.set(name, sent);
      },
    });
    return { device, newest };
  };
  const [watcher, latecomer] = [subscriberOf("watcher"), subscriberOf("latecomer")];

  const setValues = async (life: Life): Promise<void> => {
    for (; life.isOn(); await pace(life, 200)) {
      const key = drawKey(life, 4);
      keys.add(key);
      const set = (): Promise<void> => {
        const sent = stage.ledger.begin(key);
        return noteOutcome(sent, life.topic.send(sent.value, { key, headers }));
      };
      await set();
      if (life.random.oneIn(2)) continue;
      watcher.device.goOnline(life);
      await life.pause(150);
      await set();
      await life.pause(50);
      watcher.device.stop();
    }
  };
  const comeLate = async (life: RoleLife): Promise<void> => {
    if (stage.grown === undefined) return await life.pause(500);
    latecomer.device.goOnline(life);
    while (life.isOn()) await life.pause(1_000);
  };
  const outdated = (): string[] =>
    [...keys].flatMap((key) => after(key, latecomer.newest.get(key)).at(-1)?.value ?? []);
  return {
    prepare: mapSharedTopic,
    writers: { "mqtt-setter": setValues },
    readers: { "mqtt-latecomer": { withoutQuire: comeLate } },
    goals: () => [["a new MQTT subscriber gets the last retained values", outdated]],
  };
}
