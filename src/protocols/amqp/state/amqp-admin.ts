import { AMQP_LEVEL } from "../../../base/feature-level.js";
import { majority } from "../../../base/topics/quorum-settings.js";
import { commitAnnouncer } from "../../../core/cluster/controller/commit-announcer.js";
import type { ControllerOptions } from "../../../core/cluster/controller/controller.js";
import type { MetadataLeader } from "../../../core/cluster/controller/metadata-leader.js";
import { candidatesFor, defaultReplicas, place } from "../../../core/cluster/controller/placement.js";
import { amqpNotEnabled } from "../model/amqp-refusals.js";
import type { AmqpAdmin } from "./amqp-info.js";
import { checkPolicyPattern } from "./policy-table.js";
import type { NewTopic } from "./queue-storage.js";

type Options = Pick<ControllerOptions, "view" | "topicDefaults" | "clock" | "random">;

export function amqpAdmin(leader: MetadataLeader, options: Options): AmqpAdmin {
  const { view } = options;
  let rotation = 0;
  const announceCommit = commitAnnouncer(leader, options.clock);
  return {
    async changeAmqp(command) {
      const outcome = await leader.confirmRefusals(() => {
        if (view.featureLevel < AMQP_LEVEL) throw amqpNotEnabled(view.featureLevel);
        // A pattern that does not compile would stop every broker that applies the command.
        if (command.kind === "set-policy") checkPolicyPattern(command.policy);
        if (command.kind !== "declare-amqp-queue") return leader.propose(command);
        const { topic } = command;
        return leader.propose({ ...command, topic: "mayNameTopic" in topic ? { ...topic, ...newTopic(options, rotation++) } : topic });
      });
      announceCommit();
      return outcome;
    },
    async newestAmqpVersion() {
      await leader.check().readIndex();
      return view.amqp.version;
    },
  };
}

/** The brokers take turns. Counting their loads would visit every partition for each queue, and would place queues that are declared together alike. */
function newTopic({ view, topicDefaults, clock, random }: Options, rotation: number): Omit<NewTopic, "mayNameTopic"> {
  const replicas = defaultReplicas(view);
  const candidates = candidatesFor(replicas, {
    brokers: () => view.brokers(),
    broker: (id) => view.broker(id),
    isAlive: (id) => view.isAlive(id),
    topics: () => [],
  });
  return {
    topicId: random.uuid(),
    createdMs: clock.wallMs(),
    spec: { partitions: 1, replicas, writeQuorum: majority(replicas), readQuorum: majority(replicas), settings: topicDefaults },
    placements: place({ partitions: 1, replicas, candidates, rotation }),
  };
}
