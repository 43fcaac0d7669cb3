/** Keeps the wills that a device has left under other client ids from following its "online". */

import { hash } from "node:crypto";
import { type CallContext, countdown, ownCall } from "../../../base/call-context.ts";
import { QuireError } from "../../../base/errors.ts";
import { metadataNotRead } from "../../../base/refusals.ts";
import { MQTT_TOPIC } from "../../../base/topics/coordinator-topic.ts";
import type { TopicPartition } from "../../../core/cluster/view.ts";
import { onCluster } from "../../../server/routing/needs.ts";
import type { Ask } from "../../../server/routing/peers/peer-call.ts";
import type { Message } from "../model/message.ts";
import { mqttLimits } from "../model/mqtt-limits.ts";
import type { Device, Newcomer } from "../state/sessions/steps.ts";
import type { Coordinator } from "./coordinator/coordinator.ts";
import type { CoordinatorParts } from "./coordinator/coordinators.ts";
import { hasEarlierWills, settleEarlierWills } from "./coordinator/earlier-wills.ts";
import type { MqttRouting } from "./mqtt-routing.ts";
import { expected, retrying } from "./retrying.ts";

/** Is answered with the indexes of the newcomers that have earlier wills. */
interface Search {
  readonly partition: number;
  readonly newcomers: readonly Newcomer[];
}

interface Settling {
  readonly partition: number;
  readonly newcomer: Newcomer;
}

interface Waiter {
  readonly newcomer: Newcomer;
  readonly done: () => void;
}

const NEWCOMERS_PER_SEARCH = 500;

/** The user is part of the keys, so that a client cancels no will of another user. */
export function deviceOf(user: string, { name, retain, payload }: Message, sinceMs: number): Device {
  const state = Buffer.from(JSON.stringify([user, name, retain]));
  const keyOf = (...parts: Buffer[]): string => hash("sha256", Buffer.concat(parts), "base64").slice(0, 22);
  return { key: keyOf(state, Buffer.from([0]), payload), ...(retain && { stateKey: keyOf(state) }), sinceMs };
}

/**
 * Settles the earlier wills of devices at all coordinators, because the client id chooses the one that has a will.
 * Newcomers that arrive during a search share the next one.
 */
export class WillOrder {
  readonly #routing: MqttRouting<CoordinatorParts>;
  readonly #find: Ask<Search, number[]>;
  readonly #settle: Ask<Settling, void>;
  /** By the partitions with a search in progress. */
  readonly #waiting = new Map<number, Set<Waiter>>();

  constructor(routing: MqttRouting<CoordinatorParts>) {
    this.#routing = routing;
    const shared = {
      to: ({ partition }: { readonly partition: number }): TopicPartition => ({ topic: MQTT_TOPIC, partition }),
      writes: false,
      isFrequent: true,
      needs: () => [onCluster("alter")],
    } as const;
    this.#find = routing.peers.define<Search, number[]>({
      kind: "find-mqtt-wills",
      ...shared,
      answer: async ({ partition, newcomers }) => {
        // A replaced leader does not know newer wills.
        await routing.dataPlane.confirmedRange({ topic: MQTT_TOPIC, partition });
        const { tables } = this.#coordinator(partition);
        return newcomers.flatMap((newcomer, at) => (hasEarlierWills(tables, newcomer) ? at : []));
      },
    });
    this.#settle = routing.peers.define<Settling, void>({
      kind: "settle-mqtt-wills",
      ...shared,
      answer: ({ partition, newcomer }) => settleEarlierWills(this.#coordinator(partition), newcomer),
    });
  }

  /**
   * Resolves when no earlier will of the device can be appended any more.
   *
   * @throws QuireError DEADLINE
   */
  afterEarlierWills(newcomer: Newcomer): Promise<void> {
    return new Promise((resolve, reject) => {
      const partitions = this.#routing.view.topic(MQTT_TOPIC)?.partitions ?? 0;
      let left = partitions;
      const waiter = { newcomer, done: () => void (--left === 0 && resolve(timer.cancel())) };
      const timer = this.#routing.clock.after(mqttLimits.requestMs, () => {
        for (const waiters of this.#waiting.values()) waiters.delete(waiter);
        reject(unsettled());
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
      // The newest of several connections with one will settles it for all.
      const groups = [...Map.groupBy(some, ({ newcomer }) => newcomer.key).values()];
      const newcomers = groups.map((group) => group.map(({ newcomer }) => newcomer).reduce(newerOf));
      const found = await this.#ask((call) => this.#find({ partition, newcomers }, call));
      if (this.#routing.mqtt.stopped.aborted) break;
      // The waiters stay for the next search, until their own time has passed.
      if (found === undefined) continue;
      const hits = new Set(found);
      for (const waiter of some) waiting.delete(waiter);
      for (const [at, newcomer] of newcomers.entries()) {
        const done = (): void => groups[at]?.forEach((waiter) => void waiter.done());
        if (!hits.has(at)) done();
        else void this.#ask((call) => this.#settle({ partition, newcomer }, call).then(done));
      }
    }
    this.#waiting.delete(partition);
  }

  /** Returns undefined if no leader has answered in time, or this broker stops. */
  #ask<Answer>(ask: (call: CallContext) => Promise<Answer>): Promise<Answer | undefined> {
    const { clock, mqtt } = this.#routing;
    const call = ownCall(countdown(clock, mqttLimits.requestMs), mqtt.stopped);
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

const newerOf = (a: Newcomer, b: Newcomer): Newcomer => (a.sinceMs > b.sinceMs ? a : b);

const unsettled = (): QuireError =>
  new QuireError(
    "DEADLINE",
    `a message on the MQTT topic of the client's will has waited ${mqttLimits.requestMs} ms for a coordinator that ` +
      'may have an earlier will; "quire cluster status" shows what is missing',
  );
