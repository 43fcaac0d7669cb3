/** Lets a CONNECT wait for the wills that its device has left under other client ids. */
import { hash } from "node:crypto";
import { type CallContext, countdown, ownCall } from "../../../base/call-context.js";
import { DEVICE_WILLS_LEVEL } from "../../../base/feature-level.js";
import { metadataNotRead } from "../../../base/refusals.js";
import { MQTT_TOPIC } from "../../../base/topics/coordinator-topic.js";
import type { TopicPartition } from "../../../core/cluster/view.js";
import { onCluster } from "../../../server/routing/needs.js";
import type { Ask } from "../../../server/routing/peers/peer-call.js";
import type { Message } from "../model/message.js";
import { mqttLimits } from "../model/mqtt-limits.js";
import type { Coordinator } from "./coordinator/coordinator.js";
import type { CoordinatorParts } from "./coordinator/coordinators.js";
import { hasEarlierWills, type Newcomer, sendEarlierWills } from "./coordinator/earlier-wills.js";
import type { MqttRouting } from "./mqtt-routing.js";
import { expected, retrying } from "./retrying.js";

/** Is answered with the indexes of the newcomers that have earlier wills. */
interface Search {
  readonly partition: number;
  readonly newcomers: readonly Newcomer[];
}

interface Sending {
  readonly partition: number;
  readonly newcomer: Newcomer;
}

interface Waiter {
  readonly newcomer: Newcomer;
  readonly done: () => void;
}

const NEWCOMERS_PER_SEARCH = 500;

/**
 * Returns the `device` of a will. A retained will is the state of one device, even if its payload has a time. Other
 * wills may share their MQTT topic, and name the device in the payload.
 */
export function deviceOf(user: string, { name, retain, payload }: Message): string {
  const parts = [Buffer.from(JSON.stringify([user, name, retain])), ...(retain ? [] : [payload])];
  return hash("sha256", Buffer.concat(parts), "base64").slice(0, 22);
}

/**
 * Keeps the will of a device's former connection ahead of its next one, if their client ids differ. Any coordinator may
 * have that will, so all are asked. Connections that arrive during a search share the next one.
 */
export class WillOrder {
  readonly #routing: MqttRouting<CoordinatorParts>;
  readonly #find: Ask<Search, number[]>;
  readonly #send: Ask<Sending, void>;
  /** By the partitions with a search in progress. */
  readonly #waiting = new Map<number, Set<Waiter>>();

  constructor(routing: MqttRouting<CoordinatorParts>) {
    this.#routing = routing;
    const shared = {
      to: ({ partition }: { readonly partition: number }): TopicPartition => ({ topic: MQTT_TOPIC, partition }),
      featureLevel: DEVICE_WILLS_LEVEL,
      writes: false,
      isFrequent: true,
      needs: () => [onCluster("alter")],
    } as const;
    this.#find = routing.peers.define<Search, number[]>({
      kind: "find-mqtt-wills",
      ...shared,
      answer: ({ partition, newcomers }) => {
        const { tables } = this.#coordinator(partition);
        return newcomers.flatMap((newcomer, at) => (hasEarlierWills(tables, newcomer) ? at : []));
      },
    });
    this.#send = routing.peers.define<Sending, void>({
      kind: "send-mqtt-wills",
      ...shared,
      answer: ({ partition, newcomer }) => sendEarlierWills(this.#coordinator(partition), newcomer),
    });
  }

  /**
   * Resolves when the device's earlier wills are in their topics, or after the grace period: a coordinator without a
   * quorum must not keep out the clients of the others.
   */
  afterEarlierWills(newcomer: Newcomer): Promise<void> {
    return new Promise((resolve) => {
      const partitions = this.#routing.view.topic(MQTT_TOPIC)?.partitions ?? 0;
      let left = partitions;
      const waiter = { newcomer, done: () => void (--left === 0 && resolve(timer.cancel())) };
      const timer = this.#routing.clock.after(mqttLimits.graceMs, () => {
        for (const waiters of this.#waiting.values()) waiters.delete(waiter);
        resolve();
      });
      for (let partition = 0; partition < partitions; partition++)
        if (this.#waiting.get(partition)?.add(waiter) === undefined) void this.#search(partition, new Set([waiter]));
    });
  }

  async #search(partition: number, waiting: Set<Waiter>): Promise<void> {
    this.#waiting.set(partition, waiting);
    while (waiting.size > 0) {
      const some: Waiter[] = [];
      for (const waiter of waiting) if (some.push(waiter) === NEWCOMERS_PER_SEARCH) break;
      const newcomers = some.map(({ newcomer }) => newcomer);
      const found = await this.#ask((call) => this.#find({ partition, newcomers }, call));
      if (this.#routing.mqtt.stopped.aborted) break;
      // The waiters stay for the next search, until their own time has passed.
      if (found === undefined) continue;
      const hits = new Set(found);
      for (const [at, waiter] of some.entries()) {
        const { newcomer, done } = waiter;
        waiting.delete(waiter);
        if (hits.has(at)) void this.#ask((call) => this.#send({ partition, newcomer }, call)).then(done);
        else done();
      }
    }
    this.#waiting.delete(partition);
  }

  /** Returns undefined if no leader has answered within the grace period, or this broker stops. */
  #ask<Answer>(ask: (call: CallContext) => Promise<Answer>): Promise<Answer | undefined> {
    const { clock, mqtt } = this.#routing;
    const call = ownCall(countdown(clock, mqttLimits.graceMs), mqtt.stopped);
    return retrying(
      this.#routing,
      mqtt.stopped,
      () => ask(call),
      () => call.remainingMs() === 0,
    ).catch((thrown: unknown) => void expected(thrown));
  }

  #coordinator(partition: number): Coordinator {
    const { view, mqtt } = this.#routing;
    const assignment = view.topic(MQTT_TOPIC)?.assignments[partition];
    if (assignment === undefined) throw metadataNotRead(view.self);
    return mqtt.coordinators.at(assignment.replicaSetId);
  }
}
