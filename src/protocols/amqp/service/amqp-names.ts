/** Shows the topic and the queue group of a stored queue under the name of the queue. */
import type { ScopedName } from "../../../base/queues/served-queue.js";
import { type DisplayName, displayName } from "../../../base/topics/display-name.js";
import type { ClusterView } from "../../../core/cluster/view.js";
import { queueOwning } from "../../../server/routing/owner-permissions.js";
import type { ProtocolNames } from "../../../server/statistics/display-names.js";

const named = ({ vhost, name }: ScopedName, kind: string, isDerived: boolean): DisplayName =>
  displayName({ kind, name, vhost, protocol: "amqp", isDerived });

export const amqpNames = (view: ClusterView): ProtocolNames => ({
  ofTopic({ name }) {
    const queue = queueOwning(view, name);
    // A stream has no queue group, so only the list of topics can show it.
    return queue && (queue.group === undefined ? named(queue, "AMQP stream", false) : named(queue, "AMQP queue", true));
  },
  ofQueue: ({ amqp }) => amqp && named(amqp, "AMQP queue", false),
});
