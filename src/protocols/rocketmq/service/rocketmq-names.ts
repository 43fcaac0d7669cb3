/** Shows the queue groups of gRPC consumers as RocketMQ groups, and retry and dead-letter topics under their group. */
import { type DisplayName, displayName } from "../../../base/topics/display-name.ts";
import type { QueueGroupInfo, QueuesView } from "../../../core/cluster/queue-info.ts";
import type { ProtocolNames } from "../../../server/statistics/display-names.ts";

/**
 * Names the group of a Remoting topic in `kafkaConfigs`, the only free text of a topic that backups, mirrors and
 * cluster files keep.
 */
export const GROUP_MARK = "rocketmq.group";

/** The part that the name of a group's topic adds to the name of the group, after its namespace. */
const DEAD_LETTERS = /(^|\.)DLQ\./;
const RETRIES = /(^|\.)RETRY\./;

const isTopicOf = (group: string, part: RegExp, topic: string): boolean =>
  topic !== group && topic.replace(part, "$1") === group;

/** Only gRPC consumers give a queue group this dead-letter topic. */
const isOfConsumers = ({ name, settings }: QueueGroupInfo): boolean =>
  isTopicOf(name, DEAD_LETTERS, settings.deadLetterTopic);

const named = (name: string, role?: string): DisplayName =>
  displayName({ kind: "RocketMQ group", name, protocol: "rocketmq", ...(role && { role }) });

export function rocketmqNames(queues: () => Pick<QueuesView, "version" | "groups">): ProtocolNames {
  let known: { readonly version: number; readonly groups: ReadonlySet<string> } | undefined;
  const isGrpcGroup = (group: string): boolean => {
    const view = queues();
    if (known?.version !== view.version)
      known = {
        version: view.version,
        groups: new Set(
          view
            .groups()
            .filter(isOfConsumers)
            .map(({ name }) => name),
        ),
      };
    return known.groups.has(group);
  };
  return {
    ofTopic({ name, settings }) {
      const marked = settings.kafkaConfigs?.[GROUP_MARK];
      if (marked && isTopicOf(marked, RETRIES, name)) return named(marked, "retries");
      if (!DEAD_LETTERS.test(name)) return undefined;
      const group = name.replace(DEAD_LETTERS, "$1");
      return group === marked || isGrpcGroup(group) ? named(group, "dead letters") : undefined;
    },
    ofQueue: (group) => (isOfConsumers(group) ? named(group.name) : undefined),
  };
}
