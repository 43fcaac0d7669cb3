import type { ClusterView } from "../../../core/cluster/view.ts";
import type { PolicyTarget } from "../model/policy-definition.ts";
import type {
  AmqpName,
  BindingSpec,
  ExchangeInfo,
  PolicySpec,
  QueueType,
  StoredQueueInfo,
  VhostDetails,
} from "../model/topology.ts";
import type { AmqpChange, AmqpMetadataChange, AmqpView, StoredBinding, StoredTotals } from "./amqp-info.ts";
import { AmqpObjects } from "./amqp-objects.ts";
import type { Vhost } from "./amqp-store.ts";

type AmqpSource = Pick<ClusterView, "section" | "watchMetadata">;

const NO_BINDINGS: ReadonlySet<StoredBinding> = new Set();

/**
 * Returns this broker's view of the stored AMQP objects. Unlike the section of the metadata, it stays valid when a
 * snapshot is restored.
 */
export const amqpOf = (view: AmqpSource): AmqpView => new LocalAmqp(view);

class LocalAmqp implements AmqpView {
  readonly #source: AmqpSource;

  constructor(source: AmqpSource) {
    this.#source = source;
  }

  #section(): Readonly<AmqpObjects> {
    return this.#source.section(AmqpObjects);
  }

  #vhost(name: string): Vhost | undefined {
    return this.#section().vhosts.get(name);
  }

  get version(): number {
    return this.#section().version;
  }

  get nextId(): number {
    return this.#section().nextId;
  }

  get totals(): StoredTotals {
    return this.#section().totals;
  }

  vhosts(): readonly string[] {
    return [...this.#section().vhosts.keys()];
  }

  hasVhost(vhost: string): boolean {
    return this.#vhost(vhost) !== undefined;
  }

  defaultQueueType(vhost: string): QueueType | undefined {
    return this.#vhost(vhost)?.defaultQueueType;
  }

  vhostDetails(vhost: string): VhostDetails {
    return this.#vhost(vhost)?.details ?? {};
  }

  queueCount(vhost: string): number {
    return this.#vhost(vhost)?.queues.size ?? 0;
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

  bindingsFrom({ vhost, name, id }: ExchangeInfo): ReadonlySet<StoredBinding> {
    const objects = this.#vhost(vhost);
    return objects?.exchanges.get(name)?.id === id ? objects.bindings.from(name) : NO_BINDINGS;
  }

  bindingsTo({ vhost, destinationType, destination }: BindingSpec): ReadonlySet<StoredBinding> {
    return this.#vhost(vhost)?.bindings.to(destinationType, destination) ?? NO_BINDINGS;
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
    return this.#section().queuesOfTopic(topic);
  }

  policyFor(target: PolicyTarget, { vhost, name }: AmqpName): PolicySpec | undefined {
    return this.#vhost(vhost)?.policies.policyFor(target, name);
  }

  isExchangeDeleted(id: number): boolean {
    return this.#section().isExchangeDeleted(id);
  }

  watch(changed: (changes: readonly AmqpChange[]) => void): () => void {
    return this.#source.watchMetadata(({ all, amqp = [] }: AmqpMetadataChange) => {
      if (all || amqp.length > 0) changed(all ? [{ kind: "all" }] : amqp);
    });
  }
}
