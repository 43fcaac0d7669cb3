import type { Clock, Random } from "../../../base/ports.ts";
import { majority } from "../../../base/topics/quorum-settings.ts";
import {
  candidatesFor,
  defaultReplicas,
  type PlacementRequest,
  place,
} from "../../../core/cluster/controller/placement.ts";
import { isFit } from "../../../core/cluster/is-avoided.ts";
import type { SectionsAdmin } from "../../../core/cluster/section-info.ts";
import type { ClusterView, TopicSettings } from "../../../core/cluster/view.ts";
import type { AmqpAdmin } from "./amqp-info.ts";
import { AmqpObjects } from "./amqp-objects.ts";
import { checkPolicyPattern } from "./policy-table.ts";
import type { NewTopic } from "./queue-storage.ts";

interface Options {
  readonly view: ClusterView;
  readonly operationsAdmin: SectionsAdmin;
  readonly clock: Clock;
  readonly random: Random;
}

export function amqpAdmin(options: Options): AmqpAdmin {
  const { view, operationsAdmin } = options;
  // Queues with a chosen leader count separately, so that they do not take the turns of the other queues.
  const turns = { leaders: 0, followers: 0 };
  return {
    changeAmqp: (command) =>
      operationsAdmin.changeSection(AmqpObjects, (topicDefaults) => {
        // A pattern that does not compile would stop every broker that applies the command.
        if (command.kind === "set-policy") checkPolicyPattern(command.policy);
        if (command.kind !== "declare-amqp-queue") return command;
        const { topic, leader, ...declaration } = command;
        if (!("mayNameTopic" in topic)) return { ...declaration, topic };
        const mayLead = leader !== undefined && isFit(view, leader) && view.broker(leader)?.state === undefined;
        const turn = mayLead ? { first: leader, rotation: turns.followers++ } : { rotation: turns.leaders++ };
        return { ...declaration, topic: { ...topic, ...newTopic(options, topicDefaults, turn) } };
      }),
    async newestAmqpVersion() {
      await operationsAdmin.newestMetadataIndex();
      return view.section(AmqpObjects).version;
    },
  };
}

/**
 * The brokers take turns, because their loads would place queues that are declared together alike.
 *
 * `client-local` only chooses the preferred leader of the new topic, so the leader balancer keeps it there. The
 * followers still take turns, or three brokers of a larger cluster would store all queues of one program. A leader that
 * followed its clients would cost an election for each move, and could alternate between a publisher and a consumer.
 */
function newTopic(
  { view, clock, random }: Options,
  topicDefaults: TopicSettings,
  turn: Pick<PlacementRequest, "first" | "rotation">,
): Omit<NewTopic, "mayNameTopic"> {
  const replicas = defaultReplicas(view);
  const candidates = candidatesFor(replicas, view);
  return {
    topicId: random.uuid(),
    createdMs: clock.wallMs(),
    spec: {
      partitions: 1,
      replicas,
      writeQuorum: majority(replicas),
      readQuorum: majority(replicas),
      settings: topicDefaults,
    },
    placements: place({ partitions: 1, replicas, candidates, ...turn }),
  };
}
