/** The objects that a caller may describe. A caller that may not describe a virtual host sees none of its objects. */
import type { Permission } from "../../../../base/access/access.js";
import { onQueue } from "../../../../base/access/scoped-rule-names.js";
import type { CallContext } from "../../../../base/call-context.js";
import { onExchange, onVhost } from "../../model/amqp-permissions.js";
import { vhostNotFound } from "../../model/amqp-refusals.js";
import type { AmqpKind, AmqpSpecs } from "../../model/descriptions.js";
import type { AmqpQueue } from "../amqp-queue.js";
import type { AmqpRouting } from "../amqp-routing.js";
import type { TopologyView } from "../topology-port.js";

export type Listed = Omit<AmqpSpecs, "queue"> & { readonly queue: AmqpQueue };
type Viewer = Pick<CallContext, "permissions">;

const allows = ({ permissions }: Viewer, permission: () => Permission): boolean =>
  permissions?.allows(permission()) ?? true;

const LISTS: {
  readonly [Kind in AmqpKind]: (topology: TopologyView, vhost: string, viewer: Viewer) => readonly Listed[Kind][];
} = {
  vhost: (topology, name) => [{ name, defaultQueueType: topology.defaultQueueType(name) }],
  policy: (topology, vhost) => topology.policies(vhost),
  exchange: (topology, vhost, viewer) =>
    topology.exchanges(vhost).filter((exchange) => allows(viewer, () => onExchange("describe", exchange))),
  queue: (topology, vhost, viewer) =>
    topology.queues(vhost).filter(({ spec }) => allows(viewer, () => onQueue("describe", spec))),
  binding: (topology, vhost, viewer) =>
    topology
      .bindings(vhost)
      .filter(
        ({ source, destination, destinationType }) =>
          allows(viewer, () => onExchange("describe", { vhost, name: source })) &&
          allows(viewer, () =>
            (destinationType === "queue" ? onQueue : onExchange)("describe", { vhost, name: destination }),
          ),
      ),
};

/**
 * Returns the objects of one virtual host, or of all, in no particular order. Call `catchUp` of the topology first.
 *
 * @throws QuireError VHOST_NOT_FOUND, also for a virtual host that the caller may not describe
 */
export function listObjects<Kind extends AmqpKind>(
  { amqp: { topology } }: AmqpRouting,
  kind: Kind,
  vhost: string | undefined,
  viewer: Viewer,
): Listed[Kind][] {
  const isVisible = (name: string): boolean => allows(viewer, () => onVhost("describe", name));
  if (vhost !== undefined && !(topology.hasVhost(vhost) && isVisible(vhost))) throw vhostNotFound(vhost);
  return (vhost === undefined ? topology.vhosts().filter(isVisible) : [vhost]).flatMap((each) =>
    LISTS[kind](topology, each, viewer),
  );
}
