import type { ReplicaSetId } from "../../../../base/ids.ts";
import { metadataNotRead } from "../../../../base/refusals.ts";
import type { OffsetRange } from "../../../../core/broker/data-plane-port.ts";
import type { TopicPartition } from "../../../../core/cluster/view.ts";
import { crossedFilterOf } from "../../model/subscription-tree.ts";
import type { Cut } from "../../state/sessions/steps.ts";
import type { LeaderCall, LeaderCalls } from "../leader-calls-port.ts";
import type { MqttRouting } from "../mqtt-routing.ts";
import { fencesBefore } from "./fences-before.ts";

export function partitionAt({ view }: MqttRouting, id: ReplicaSetId): TopicPartition | undefined {
  const found = view.partitionOf(id);
  return found && { topic: found.topic.name, partition: found.partition.partition };
}

/** Returns undefined only if the partition is deleted. This broker's view may lack a new one. @throws QuireError */
export async function newestPartitionAt(routing: MqttRouting, id: ReplicaSetId): Promise<TopicPartition | undefined> {
  if (partitionAt(routing, id) === undefined) await routing.mqtt.mappings.catchUp();
  return partitionAt(routing, id);
}

/**
 * Asks the leaders of sources for their offsets. An answer includes every message that was acknowledged before the
 * question.
 */
export class SourceRanges {
  readonly #routing: MqttRouting;
  readonly #ask: LeaderCall<null, OffsetRange>;
  /** Questions that arrive during a request share the next one. */
  readonly #requests = new Map<ReplicaSetId, { readonly running: Promise<OffsetRange>; next?: Promise<OffsetRange> }>();

  constructor(routing: MqttRouting, calls: LeaderCalls) {
    this.#routing = routing;
    this.#ask = calls.define("range", async (id) => {
      const at = partitionAt(routing, id);
      if (at === undefined) throw metadataNotRead(routing.view.self);
      return await routing.dataPlane.confirmedRange(at);
    });
  }

  /** @throws QuireError */
  of(source: ReplicaSetId): Promise<OffsetRange> {
    const request = this.#requests.get(source);
    if (request === undefined) return this.#begin(source);
    const begin = (): Promise<OffsetRange> => this.#requests.get(source)?.running ?? this.#begin(source);
    request.next ??= request.running.then(begin, begin);
    return request.next;
  }

  /**
   * Returns the earliest offsets at which subscriptions with these filters may begin. An open transaction holds the cut
   * back, and not the SUBACK. Before a fence, it also holds back the cut in the descendants.
   *
   * Descendants come first, because a scan must let them hand over their retained messages before it visits the homes.
   */
  async cutFor(filters: readonly string[]): Promise<Cut> {
    const { view, mqtt, mqttBroker } = this.#routing;
    const { exchange } = mqttBroker.config;
    const crossed = exchange !== "" ? filters.flatMap((filter) => crossedFilterOf(filter) ?? []) : [];
    const sources = [...new Set([...filters, ...crossed].flatMap((filter) => mqtt.mappings.sourcesOf(filter)))];
    const ends = new Map(
      await Promise.all(sources.map(async ({ id }) => [id, (await this.of(id)).readableOffset] as const)),
    );
    const isAhead = ([ancestor, fence]: Cut[number]): boolean =>
      Number.isFinite(fence) && (ends.get(ancestor) as number) < fence;
    return sources
      .map((source) => ({ id: source.id, fences: fencesBefore(view, source) }))
      .sort((a, b) => b.fences.length - a.fences.length)
      .map(({ id, fences }) => [id, fences.some(isAhead) ? 0 : (ends.get(id) as number)]);
  }

  #begin(source: ReplicaSetId): Promise<OffsetRange> {
    const running = this.#ask(source, null).finally(() => this.#requests.delete(source));
    this.#requests.set(source, { running });
    return running;
  }
}
