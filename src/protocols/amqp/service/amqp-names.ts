/** Shows the topic and the queue group of a stored queue under the name of the queue. */
import type { ScopedName } from "../../../base/queues/served-queue.ts";
import { type DisplayName, displayName } from "../../../base/topics/display-name.ts";
import type { ClusterView, TopicInfo } from "../../../core/cluster/view.ts";
import { queueOwning } from "../../../server/routing/owner-permissions.ts";
import type { ProtocolNames } from "../../../server/statistics/display-names.ts";

const named = ({ vhost, name }: ScopedName, kind: string, isDerived: boolean): DisplayName =>
  displayName({ kind, name, vhost, protocol: "amqp", isDerived });

function ofOwner(view: ClusterView, topic: string): DisplayName | undefined {
  const queue = queueOwning(view, topic);
  // A stream has no queue group, so only the list of topics can show it.
  return queue && (queue.group === undefined ? named(queue, "AMQP stream", false) : named(queue, "AMQP queue", true));
}

export function amqpNames(view: ClusterView): ProtocolNames {
  // The lookups for 20,000 topics take about 20 ms, and a console repeats them every two seconds.
  let known = { version: -1, names: new WeakMap<TopicInfo, DisplayName | undefined>() };
  return {
    ofTopic(topic) {
      const version = view.sectionVersion("amqp");
      if (version !== known.version) known = { version, names: new WeakMap() };
      return known.names.getOrInsertComputed(topic, () => ofOwner(view, topic.name));
    },
    ofQueue: ({ amqp, topic }) =>
      amqp && { ...named(amqp, "AMQP queue", false), ownerTopic: amqp.ownsTopic ? "" : topic },
  };
}
