import type { MetadataChange } from "../../../core/cluster/metadata/metadata-section.js";
import type { PolicyTarget } from "../model/policy-definition.js";
import type { AmqpName, BindingSpec, ExchangeInfo, PolicySpec, QueueType, StoredQueueInfo } from "../model/topology.js";
import type { AmqpChange, AmqpView, StoredBinding } from "./amqp-info.js";
import type { AmqpObjects } from "./amqp-objects.js";
import type { Vhost } from "./amqp-store.js";

/** The parts of `MetadataMachine` that `LocalAmqp` needs. */
interface AmqpSource {
  readonly state: { readonly sections: { readonly amqp: AmqpObjects } };
  watch(changed: (change: MetadataChange) => void): unknown;
}

/** This broker's view of the stored AMQP objects. Unlike the section of the metadata, it stays the same object when a snapshot is restored. */
export class LocalAmqp implements AmqpView {
  readonly #source: AmqpSource;
  readonly #watchers = new Set<(changes: readonly AmqpChange[]) => void>();

  constructor(source: AmqpSource) {
    this.#source = source;
    source.watch(({ all, amqp = [] }) => {
      if (!all && amqp.length === 0) return;
      for (const changed of [...this.#watchers]) changed(all ? [{ kind: "all" }] : amqp);
    });
  }

  get #section(): AmqpObjects {
    return this.#source.state.sections.amqp;
  }

  #vhost(name: string): Vhost | undefined {
    return this.#section.vhosts.get(name);
  }

  get version(): number {
    return this.#section.version;
  }

  vhosts(): readonly string[] {
    return [...this.#section.vhosts.keys()];
  }

  hasVhost(vhost: string): boolean {
    return this.#vhost(vhost) !== undefined;
  }

  defaultQueueType(vhost: string): QueueType | undefined {
    return this.#vhost(vhost)?.defaultQueueType;
  }

  exchange({ vhost, name }: AmqpName): ExchangeInfo | undefined {
    return this.#vhost(vhost)?.exchanges.get(name);
  }

  queue({ vhost, name }: AmqpName): StoredQueueInfo | undefined {
    return this.#vhost(vhost)?.queues.get(name);
  }

  binding(like: BindingSpec): StoredBinding | undefined {
    return this.#vhost(like.vhost)?.bindings.find(like);
  }

  exchanges(vhost: string): readonly ExchangeInfo[] {
    return [...(this.#vhost(vhost)?.exchanges.values() ?? [])];
  }

  queues(vhost: string): readonly StoredQueueInfo[] {
    return [...(this.#vhost(vhost)?.queues.values() ?? [])];
  }

  bindings(vhost: string): readonly StoredBinding[] {
    return this.#vhost(vhost)?.bindings.all ?? [];
  }

  policies(vhost: string): readonly PolicySpec[] {
    return this.#vhost(vhost)?.policies.all ?? [];
  }

  queuesOfTopic(topic: string): readonly StoredQueueInfo[] {
    return this.#section.queuesOfTopic(topic);
  }

  policyFor(target: PolicyTarget, { vhost, name }: AmqpName): PolicySpec | undefined {
    return this.#vhost(vhost)?.policies.policyFor(target, name);
  }

  isExchangeDeleted(id: number): boolean {
    return this.#section.isExchangeDeleted(id);
  }

  watch(changed: (changes: readonly AmqpChange[]) => void): () => void {
    this.#watchers.add(changed);
    return () => this.#watchers.delete(changed);
  }
}
