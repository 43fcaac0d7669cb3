/** The plan of a restore, for programs and for people. */

import { sumOf } from "../../base/algorithms/sum-of.ts";
import { formatBytes } from "../../base/text/format.ts";
import { printable } from "../../base/text/printable.ts";
import { kafkaGroupsOf } from "../../tools/backup/kafka-offsets.ts";
import { consumerGroupsOf, type RestorePlan } from "../../tools/backup/restore-plan.ts";
import type { RestorePoint } from "../../tools/backup/restore-point.ts";
import { paragraph, plural, table } from "../output/print.ts";
import { servedQueueCell, servedQueueHead } from "../output/served-queue-text.ts";
import { factsOf, leftOutText, timeText } from "./summary.ts";

export const planFacts = ({
  point,
  topics,
  access,
  parts,
  shareGroups = [],
  warnings = [],
  leftOut = [],
}: RestorePlan) => ({
  backup: point.backup ?? null,
  laterBackup: point.laterBackup ?? null,
  timeMs: point.timeMs,
  topics: topics.map(({ name, source, action, options, bytes }) => ({
    name,
    from: source.name,
    action,
    partitions: source.partitions.length,
    replicas: options.replicas,
    bytes,
    consumerGroups: consumerGroupsOf(source),
    kafkaGroups: kafkaGroupsOf(source),
    queueGroups: source.queues.map(({ group }) => group),
    schedules: source.schedules.map((schedule) => schedule.name),
  })),
  users: access?.users.length ?? 0,
  rules: access?.rules.length ?? 0,
  quotas: access?.quotas.length ?? 0,
  ...(shareGroups.length > 0 && { shareGroups: shareGroups.map(({ group }) => group) }),
  ...(warnings.length > 0 && { warnings }),
  ...((point.leftOut?.length ?? 0) > 0 && { notInBackup: point.leftOut }),
  ...(leftOut.length > 0 && { leftOut }),
  ...factsOf(parts),
});

const warningText = (warning: string): string => paragraph(`Warning: ${printable(warning)}.`);

/** @param wantedMs the time that the user has asked for */
export function planText(plan: RestorePlan, wantedMs: number | undefined): string {
  const { topics, users, rules, quotas, shareGroups } = planFacts(plan);
  const owners = plan.topics.map(({ source }) => {
    const amqpQueue = source.amqpQueues?.find(({ ownsTopic }) => ownsTopic);
    return amqpQueue === undefined ? {} : { amqpQueue };
  });
  const rows = topics.map(
    ({ name, from, action, partitions, replicas, bytes, consumerGroups, kafkaGroups, queueGroups, schedules }, at) => [
      name === from ? name : `${name} (was ${from})`,
      ...[
        action,
        partitions,
        replicas,
        consumerGroups.length + kafkaGroups.length,
        queueGroups.length,
        schedules.length,
        formatBytes(bytes),
      ],
      ...servedQueueCell(owners[at]?.amqpQueue),
    ],
  );
  const access =
    users + rules + quotas === 0
      ? ""
      : `, with ${plural(users, "user")}, ${plural(rules, "rule")} and ${plural(quotas, "quota")}`;
  return [
    paragraph(pointText(plan.point, wantedMs)),
    table(
      [
        "TOPIC",
        "ACTION",
        "PARTITIONS",
        "REPLICAS",
        "GROUPS",
        "QUEUES",
        "SCHEDULES",
        "TO COPY",
        ...servedQueueHead(owners),
      ],
      rows,
    ),
    `${plural(topics.length, "topic")} and ${formatBytes(sumOf(topics, ({ bytes }) => bytes))} to copy${access}.`,
    ...(shareGroups === undefined
      ? []
      : [
          `Of Kafka: the configurations of ${plural(shareGroups.length, "share group")}. ` +
            "A group that already has any keeps its own.",
        ]),
    ...plan.parts.flatMap(({ report }) => [...(report?.lines ?? []), ...(report?.warnings ?? []).map(warningText)]),
    ...leftOutText("Not in the backup", plan.point.leftOut),
    ...leftOutText("Not restored", plan.leftOut),
    ...(plan.warnings ?? []).map(warningText),
    ...(plan.topics.some(({ milestones }) => milestones.length > 0)
      ? ["The groups, schedules and users that an earlier run has completed are left out."]
      : []),
  ].join("\n\n");
}

function pointText({ backup, laterBackup, timeMs, clusterId }: RestorePoint, wantedMs = timeMs): string {
  const state = `Cluster ${clusterId} at ${timeText(timeMs)}`;
  if (laterBackup === undefined)
    return `${state}, from backup ${backup}.${wantedMs > timeMs ? ` No backup reaches ${timeText(wantedMs)}.` : ""}`;
  const records = `${state}, with the records up to then from backup ${laterBackup}.`;
  if (backup === undefined) return `${records} No backup is older, so groups begin at the first record.`;
  return `${records} Groups continue where they were in backup ${backup}, and process the records since then again.`;
}
