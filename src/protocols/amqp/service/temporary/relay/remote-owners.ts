import type { CallContext } from "../../../../../base/call-context.ts";
import { toRefusal } from "../../../../../base/errors.ts";
import type { NodeId } from "../../../../../base/ids.ts";
import type { AmqpName } from "../../../model/topology.ts";
import type { QueueCounts } from "../../amqp-queue.ts";
import type { ListedChannel, ListedConnection } from "../../listed-channels.ts";
import type { ListedConsumer } from "../../listed-consumers.ts";
import { keyOf, ownerOfReplyName, parseQueueName } from "../names/queue-names.ts";
import { notReady, patienceMs, retries, within } from "../retries.ts";
import type { TemporaryParts } from "../temporary-parts.ts";
import { ignoreNoAnswer } from "./link.ts";
import { RemoteOwner } from "./remote-owner.ts";
import type { RemoteQueue } from "./remote-queue.ts";

/** The temporary queues of all other brokers. */
export class RemoteOwners {
  readonly #parts: TemporaryParts;
  readonly #owners = new Map<NodeId, RemoteOwner>();

  constructor(parts: TemporaryParts) {
    this.#parts = parts;
  }

  *queues(): Iterable<RemoteQueue> {
    for (const { copy } of this.#owners.values()) yield* copy.byId.values();
  }

  /** A queue in doubt yields to one that has got its name since. */
  find(at: AmqpName, key: string): RemoteQueue | undefined {
    let found: RemoteQueue | undefined;
    for (const owner of this.#owners.values())
      if (found === undefined || found.owner.isInDoubt) found = owner.copy.find(key) ?? found;
    return found ?? (at.name.startsWith("amq.") ? this.#makerOf(at.name)?.guess(at) : undefined);
  }

  /** Returns neither a guess for a queue, nor a queue in doubt. @throws QuireError NOT_READY */
  async lookUp(at: AmqpName, context: CallContext): Promise<RemoteQueue | undefined> {
    const key = keyOf(at);
    if (ownerOfReplyName(at.name) !== undefined) return this.#confirm(this.find(at, key), context);
    await this.catchUp(context);
    await this.#makerOf(at.name)?.refresh();
    for (const retry = retries(this.#parts, context); ;) {
      const queue = this.find(at, key);
      if (queue?.address.id === undefined) return undefined;
      if (!queue.owner.isInDoubt) return queue;
      await retry(`broker ${queue.owner.nodeId}, which owns the queue ${at.name}, does not answer`);
    }
  }

  catchUp(context: CallContext): Promise<void> | undefined {
    const { view, clock } = this.#parts.routing;
    const nowMs = clock.monotonicMs();
    let behind: Promise<void>[] | undefined;
    for (const { nodeId } of view.brokers()) {
      const caughtUp = this.#ownerOf(nodeId)?.catchUp(nowMs);
      if (caughtUp !== undefined) behind = [...(behind ?? []), caughtUp];
    }
    if (behind === undefined) return undefined;
    return within(clock, patienceMs(this.#parts, context), Promise.all(behind)).then((done) => {
      if (done === undefined) throw notReady("another broker does not report its temporary queues");
    });
  }

  catchUpWithAll(context: CallContext): Promise<void> | undefined {
    const { view, clock } = this.#parts.routing;
    const nowMs = clock.monotonicMs();
    const check = (): Promise<void> | undefined => {
      const absent = view
        .brokers()
        .find(({ nodeId }) => nodeId !== view.self && this.#owners.get(nodeId)?.isCurrent(nowMs) !== true);
      return (
        absent &&
        Promise.reject(notReady(`broker ${absent.nodeId} does not report its temporary queues (amqp.confirmNeeds)`))
      );
    };
    return this.catchUp(context)?.then(check) ?? check();
  }

  counts(vhost: string, context: CallContext): Promise<(readonly [RemoteQueue, QueueCounts])[]> {
    return this.#askAll(context, async (owner) => {
      const answer = (await owner.connect()?.ask({ kind: "countAll", vhost })) ?? [];
      return answer.flatMap(([id, counts]) => {
        const queue = owner.copy.byId.get(id);
        return queue === undefined ? [] : [[queue, counts] as const];
      });
    });
  }

  consumers(vhost: string | undefined, context: CallContext): Promise<ListedConsumer[]> {
    return this.#askAll(context, async (owner) => (await owner.connect()?.ask({ kind: "consumers", vhost })) ?? []);
  }

  channels(vhost: string | undefined, context: CallContext): Promise<ListedChannel[]> {
    return this.#askAll(context, async (owner) => (await owner.connect()?.ask({ kind: "channels", vhost })) ?? []);
  }

  /** Returns undefined if the broker does not answer in time. */
  async connections(
    nodeId: NodeId,
    ids: readonly string[],
    context: CallContext,
  ): Promise<readonly ListedConnection[] | undefined> {
    const asking = this.#ownerOf(nodeId)?.connect()?.ask({ kind: "connections", ids });
    const waitMs = patienceMs(this.#parts, context) / 2;
    return asking && (await within(this.#parts.routing.clock, waitMs, asking.catch(ignoreNoAnswer)));
  }

  close(): void {
    for (const owner of this.#owners.values()) owner.close();
  }

  /** Leaves out the brokers that do not answer in time. */
  async #askAll<Item>(context: CallContext, ask: (owner: RemoteOwner) => Promise<readonly Item[]>): Promise<Item[]> {
    const { view, clock } = this.#parts.routing;
    const waitMs = patienceMs(this.#parts, context) / 2;
    const owners = view.brokers().flatMap(({ nodeId }) => this.#ownerOf(nodeId) ?? []);
    return (await Promise.all(owners.map((owner) => within(clock, waitMs, ask(owner).catch(ignoreNoAnswer))))).flatMap(
      (some) => some ?? [],
    );
  }

  #ownerOf(nodeId: NodeId): RemoteOwner | undefined {
    const known = this.#owners.get(nodeId);
    const { view } = this.#parts.routing;
    if (known !== undefined || nodeId === view.self || !view.isAlive(nodeId)) return known;
    const owner = new RemoteOwner(this.#parts, nodeId);
    this.#owners.set(nodeId, owner);
    return owner;
  }

  /** Returns the connected broker that has generated a name, if no other broker knows whether the name exists. */
  #makerOf(name: string): RemoteOwner | undefined {
    const made = parseQueueName(name);
    const nodeId = made?.owner ?? ownerOfReplyName(name);
    const owner = nodeId !== undefined && this.#parts.routing.view.isAlive(nodeId) ? this.#ownerOf(nodeId) : undefined;
    return made === undefined || owner?.copy.mayLack(made) === true ? owner : undefined;
  }

  async #confirm(guess: RemoteQueue | undefined, context: CallContext): Promise<RemoteQueue | undefined> {
    try {
      await guess?.count(context);
      return guess;
    } catch (thrown) {
      if (toRefusal(thrown).reason === "QUEUE_NOT_FOUND") return undefined;
      throw thrown;
    }
  }
}
