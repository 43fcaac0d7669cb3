/** The objects that a caller may describe. A caller that may not describe a virtual host sees none of its objects. */

import type { Permission } from "../../../../base/access/access.ts";
import { onQueue } from "../../../../base/access/scoped-rule-names.ts";
import type { CallContext } from "../../../../base/call-context.ts";
import { filterInTurns } from "../../../../base/scheduler/long-lists.ts";
import { runSliced, type Sliced, startSliced } from "../../../../base/scheduler/sliced.ts";
import { onExchange, onVhost } from "../../model/amqp-permissions.ts";
import { vhostNotFound } from "../../model/amqp-refusals.ts";
import type { AmqpKind, AmqpSpecs } from "../../model/descriptions.ts";
import type { AmqpQueue } from "../amqp-queue.ts";
import type { AmqpRouting } from "../amqp-routing.ts";
import { countBySource } from "../topology/count-by-source.ts";
import type { TopologyView } from "../topology-port.ts";

export type Listed = Omit<AmqpSpecs, "queue"> & { readonly queue: AmqpQueue };
type Viewer = Pick<CallContext, "permissions" | "lane">;

interface List<Item> {
  /** Without a virtual host, returns the items of all. */
  all(topology: TopologyView, vhost: string | undefined): Item[] | Sliced<Item[]>;
  /** The permissions that show an item, besides that on its virtual host. */
  needs?(item: Item): readonly Permission[];
}

const ofEach =
  <Item>(list: (topology: TopologyView, vhost: string) => readonly Item[]): List<Item>["all"] =>
  (topology, vhost) =>
    ([] as Item[]).concat(...(vhost === undefined ? topology.vhosts() : [vhost]).map((each) => list(topology, each)));

const vhostOf = (object: Listed[AmqpKind]): string =>
  "spec" in object ? object.spec.vhost : "vhost" in object ? object.vhost : object.name;

const LISTS: { readonly [Kind in AmqpKind]: List<Listed[Kind]> } = {
  vhost: {
    all: ofEach((topology, name) => [
      { name, defaultQueueType: topology.defaultQueueType(name), ...topology.vhostDetails(name) },
    ]),
  },
  policy: { all: ofEach((topology, vhost) => topology.policies(vhost)) },
  exchange: {
    all: ofEach((topology, vhost) => topology.exchanges(vhost)),
    needs: (exchange) => [onExchange("describe", exchange)],
  },
  queue: { all: (topology, vhost) => topology.queues(vhost), needs: ({ spec }) => [onQueue("describe", spec)] },
  binding: {
    all: (topology, vhost) => topology.bindings(vhost),
    needs: ({ vhost, source, destination, destinationType }) => [
      onExchange("describe", { vhost, name: source }),
      (destinationType === "queue" ? onQueue : onExchange)("describe", { vhost, name: destination }),
    ],
  },
};

/**
 * Returns the objects that one virtual host, or all, have at the time of the call, in no particular order. Call
 * `catchUp` of the topology first.
 *
 * @throws QuireError VHOST_NOT_FOUND, also for a virtual host that the caller may not describe
 */
export async function listObjects<Kind extends AmqpKind>(
  { amqp: { topology }, scheduler }: AmqpRouting,
  kind: Kind,
  vhost: string | undefined,
  viewer: Viewer,
): Promise<Listed[Kind][]> {
  const allows = (permission: Permission): boolean => viewer.permissions?.allows(permission) ?? true;
  const isVisible = (name: string): boolean => allows(onVhost("describe", name));
  if (vhost !== undefined && !(topology.hasVhost(vhost) && isVisible(vhost))) throw vhostNotFound(vhost);
  const { all, needs }: List<Listed[Kind]> = LISTS[kind];
  const lane = scheduler.of(viewer);
  const listed = all(topology, vhost);
  const objects = Array.isArray(listed) ? listed : await startSliced(lane, listed);
  if (viewer.permissions === undefined) return objects;
  const visible = new Set(vhost === undefined ? topology.vhosts().filter(isVisible) : [vhost]);
  const isShown = (object: Listed[Kind]): boolean =>
    visible.has(vhostOf(object)) && (needs?.(object).every(allows) ?? true);
  return await filterInTurns(lane, objects, isShown);
}

/** Counts the queues that `listObjects` returns. Only a caller with limited permissions costs a pass over them. */
export async function countQueues(routing: AmqpRouting, vhost: string, viewer: Viewer): Promise<number> {
  if (viewer.permissions !== undefined) return (await listObjects(routing, "queue", vhost, viewer)).length;
  return await runSliced(routing.scheduler.of(viewer), routing.amqp.topology.queueCount(vhost));
}

/** Like `countQueues`, for the bindings of each exchange. Returns the numbers by `exchangeKey`. */
export async function countBindings(
  routing: AmqpRouting,
  vhost: string | undefined,
  viewer: Viewer,
): Promise<ReadonlyMap<string, number>> {
  const counting =
    viewer.permissions === undefined
      ? routing.amqp.topology.bindingCounts(vhost)
      : countBySource(await listObjects(routing, "binding", vhost, viewer));
  return await runSliced(routing.scheduler.of(viewer), counting);
}
