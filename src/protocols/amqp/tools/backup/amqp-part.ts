import { sumOf } from "../../../../base/algorithms/sum-of.ts";
import { plural } from "../../../../base/text/format.ts";
import { namedThings } from "../../../../base/text/named-things.ts";
import { printable } from "../../../../base/text/printable.ts";
import { displayName } from "../../../../base/topics/display-name.ts";
import { queueWords } from "../../../../base/topics/name-words.ts";
import type { BackupPart, PartReport, RestoreTarget } from "../../../../tools/backup/backup-part.ts";
import { forEachLimited } from "../../../../tools/backup/for-each-limited.ts";
import { Milestone } from "../../../../tools/backup/milestones.ts";
import type { PlannedTopic } from "../../../../tools/backup/restore-plan.ts";
import type { RestorePoint, TopicPoint } from "../../../../tools/backup/restore-point.ts";
import { keptByCluster } from "../../../../tools/state-kinds/left-out.ts";
import { keyOfName } from "../../model/descriptions.ts";
import { captureAmqp } from "./capture-amqp.ts";
import { type AmqpPlan, amqpBetween, type PlannedQueue, planAmqp, restoreAmqp } from "./restore-amqp.ts";
import { restoredTtls } from "./restored-ttls.ts";
import { type AmqpBackup, type AmqpQueueBackup, objectsIn, queuesIn, savedRoutes } from "./saved-amqp.ts";

const CALLS_AT_ONCE = 16;

export const amqpPart: BackupPart = {
  field: "amqp",
  phase: "after-offsets",
  capture: captureAmqp,
  async plan(target) {
    const { manifests, topics } = target.point;
    const saved = amqpBetween(objectsIn(manifests.earlier), objectsIn(manifests.later), topics.flatMap(queuesIn));
    const plan = saved && (await planChosen(target, saved));
    const leftOut = [...ordinaryTopics(target), ...skippedObjects(target, saved, plan)];
    if (plan === undefined) return { leftOut };
    return {
      leftOut,
      report: reportOf(plan),
      routes: savedRoutes(plan, plan.queues),
      paused: plan.paused,
      restore: {
        stage: "routes",
        run: async (signal, authors) => void (await restoreAmqp(target.quire, plan, authors, signal)),
      },
    };
  },
};

/**
 * Returns the queues for a restore to a time. The records that a later backup adds may have arrived with a TTL that
 * only that backup knows.
 */
function queuesAt({ manifests }: RestorePoint, topic: TopicPoint): AmqpQueueBackup[] {
  return queuesIn(topic).map((queue) => {
    const later = queuesIn(manifests.later?.topics.find(({ topicId }) => topicId === topic.topicId));
    const ttls = later.find((each) => keyOfName(each) === keyOfName(queue) && each.group === queue.group)?.ttls;
    return { ...queue, ...(ttls && { ttls }) };
  });
}

/**
 * Plans the queues of the chosen topics. A renamed topic becomes an ordinary one, because the queue may still be in use
 * with the original.
 */
async function planChosen(target: RestoreTarget, saved: AmqpBackup): Promise<AmqpPlan | undefined> {
  const { quire, point, topics, choices } = target;
  const isWhole = choices.topics.length === 0;
  const isDone = ({ milestones }: PlannedTopic): boolean => milestones.includes(Milestone.groups);
  if (!choices.groups || (topics.length > 0 && topics.every(isDone))) return undefined;
  const all = topics.flatMap(({ name, source }) =>
    name === source.name ? queuesAt(point, source).map((queue) => ({ queue, source })) : [],
  );
  // Between two backups, a queue may have been deleted, and declared again with another topic.
  const chosen = [...new Map(all.map((each) => [keyOfName(each.queue), each])).values()];
  const queues: PlannedQueue[] = [];
  await forEachLimited(chosen.entries(), CALLS_AT_ONCE, async ([at, { queue, source }]) => {
    queues[at] = { ...queue, topic: source.name, ttls: await restoredTtls(target, saved, source, queue) };
  });
  if (!isWhole && queues.length === 0) return undefined;
  return await planAmqp(quire, saved, queues, isWhole && !topics.some(isDone));
}

/** Names the queues whose topics are restored without them. */
function ordinaryTopics({ point, topics, choices }: RestoreTarget): string[] {
  const ordinary = new Set(
    topics.flatMap(({ name, source }) => (choices.groups && name === source.name ? [] : source.name)),
  );
  const names = point.topics.flatMap((topic) =>
    ordinary.has(topic.name) ? queuesIn(topic).map(({ name }) => name) : [],
  );
  return namedThings(names, "AMQP queue", "the arguments and bindings of");
}

function skippedObjects(
  { topics, choices }: RestoreTarget,
  saved: AmqpBackup | undefined,
  plan: AmqpPlan | undefined,
): string[] {
  if (topics.some(({ action }) => action === "continue")) return [];
  const skipped = (list: "exchanges" | "policies", kind: string): string[] => {
    const planned = new Set(plan?.[list].map(keyOfName));
    return (saved?.[list] ?? []).flatMap((object) =>
      planned.has(keyOfName(object)) ? [] : `${kind} ${object.name} in ${object.vhost}`,
    );
  };
  const detailed = new Set(plan?.details?.map(([name]) => name));
  const details = (saved?.details ?? []).flatMap(([name]) =>
    detailed.has(name) ? [] : `limits and description of virtual host ${name}`,
  );
  const texts = namedThings(
    [...skipped("exchanges", "exchange"), ...skipped("policies", "policy"), ...details],
    "AMQP object",
  );
  return choices.groups && choices.topics.length === 0 ? texts.map(keptByCluster) : texts;
}

function reportOf(plan: AmqpPlan): PartReport {
  const vhosts = plan.vhosts.length;
  const policies = plan.policies.length;
  const exchanges = plan.exchanges.length;
  const queues = plan.queues.length;
  const bindings = plan.bindings.length + sumOf(plan.queues, (queue) => queue.bindings.length);
  const paused = plan.paused.map(({ vhost, name, topic, group }) => ({ vhost, name, topic, group }));
  const others = [
    plural(vhosts, "virtual host"),
    plural(policies, "policy", "policies"),
    plural(exchanges, "exchange"),
    plural(queues, "queue"),
  ];
  const held = paused.map(
    ({ vhost, name, topic, group = "" }) =>
      `AMQP queue ${printable(name)} stays paused, because its dead letters have no destination. ` +
      "When they have one, run: quire queue resume " +
      queueWords({ topic, group, display: displayName({ kind: "AMQP queue", vhost, name }) }),
  );
  return {
    facts: { vhosts, policies, exchanges, queues, bindings, paused },
    lines: [`Of AMQP: ${others.join(", ")} and ${plural(bindings, "binding")}.`, ...held],
  };
}
