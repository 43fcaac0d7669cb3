import { QuireError } from "../../../../base/errors.ts";
import type { ReplicaSetId } from "../../../../base/ids.ts";
import { onAbort } from "../../../../base/on-abort.ts";
import { metadataNotRead } from "../../../../base/refusals.ts";
import { findState } from "../../../../core/broker/partition/partition-state.ts";
import type { ViewChange } from "../../../../core/cluster/view.ts";
import { MQTT_UNUSED } from "../../state/mappings/mqtt-info.ts";
import { mqttOf } from "../../state/mappings/mqtt-mappings.ts";
import { RetainedState } from "../../state/retained/retained-state.ts";
import type { Source } from "../mappings-port.ts";
import { LedSource, type RetainedParts } from "./led-source.ts";

/**
 * Keeps a `LedSource` for each source that this broker leads, and for each former source that still has retained
 * messages.
 */
export class LedSources {
  readonly #parts: RetainedParts;
  readonly #led = new Map<ReplicaSetId, LedSource>();
  readonly #unwatch: () => void;
  #examined: readonly Source[] | undefined;

  constructor(parts: RetainedParts) {
    const { view, dataPlane } = parts.routing;
    this.#parts = parts;
    this.#unwatch = view.watch((change) => this.#update(change));
    dataPlane.parts.add({ beforeRemoval: ({ replicaSetId }, end) => this.#copyValues(replicaSetId, end) });
  }

  /** Copies the retained messages among the records before `end`. Returns undefined if there is nothing to wait for. */
  #copyValues(id: ReplicaSetId, end: number): Promise<void> | undefined {
    if (!this.#isSource(id)) return undefined;
    const { indexer, store } = this.of(id);
    const late = (): QuireError => store.notReady(`the records before offset ${end} are still being examined`);
    return store.local.deadlines.within(
      store.local.confirmMsMax,
      late,
      (resolve, reject) => void indexer.reach(end).then(resolve, reject),
    );
  }

  all(): LedSource[] {
    return [...this.#led.values()];
  }

  /** @throws QuireError unless this broker serves the partition */
  of(id: ReplicaSetId): LedSource {
    const { view, mqttBroker } = this.#parts.routing;
    if (!view.ready) throw metadataNotRead(view.self);
    const known = this.#led.get(id);
    if (known !== undefined) return known;
    const found = view.partitionOf(id);
    if (found === undefined)
      throw new QuireError("TOPIC_NOT_FOUND", `broker ${view.self} knows no topic with the replica set ${id}`);
    const at = { topic: found.topic.name, partition: found.partition.partition };
    const { replica } = mqttBroker.partitions.serving(at);
    const led = replica.leadership.state(LedSource, () => new LedSource(this.#parts, at, replica));
    this.#led.set(id, led);
    onAbort(replica.leadership.signal, () => this.#led.delete(id));
    return led;
  }

  close(): void {
    this.#unwatch();
    for (const led of this.#led.values()) led.close();
  }

  #isSource(id: ReplicaSetId): boolean {
    const { view } = this.#parts.routing;
    const name = view.partitionOf(id)?.topic.name;
    return mqttOf(view).topics.some(({ topic }) => topic === name);
  }

  #update({ all, leaders }: ViewChange): void {
    const { view, mqttBroker } = this.#parts.routing;
    if (mqttOf(view) === MQTT_UNUSED || !view.ready) return;
    for (const led of this.#led.values()) led.wake();
    const sources = this.#parts.mappings.sources();
    const ids =
      all || sources !== this.#examined
        ? view.topics().flatMap(({ assignments }) => assignments.map(({ replicaSetId }) => replicaSetId))
        : leaders;
    this.#examined = sources;
    for (const id of ids) {
      const replica = mqttBroker.replicaOf(id);
      if (
        !replica?.serving ||
        replica.failure !== undefined ||
        !mqttBroker.partitions.runs(replica) ||
        view.partitionOf(id) === undefined
      )
        continue;
      if (this.#isSource(id) || (findState(replica, RetainedState)?.table.size ?? 0) > 0) this.of(id);
    }
  }
}
