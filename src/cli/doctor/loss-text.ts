/** The report of `quire doctor recover` for people. */

import { isInternalTopic, KAFKA_GROUPS_TOPIC, MQTT_TOPIC } from "../../base/topics/coordinator-topic.ts";
import { brokersText, listed } from "../../tools/doctor/finding.ts";
import type { LossReport, PartitionReport } from "../../tools/doctor/recovery/loss-report.ts";
import { paragraph, plural, table } from "../output/print.ts";

const timeText = (ms: number): string => new Date(ms).toISOString().replace(/\.\d+Z$/, "Z");
const rangeText = (from: number, to: number): string => (to > from ? `offsets ${from} to ${to - 1}` : "-");
const nameOf = ({ topic, partition }: Pick<PartitionReport, "topic" | "partition">): string => `${topic}/${partition}`;

export function lossText(report: LossReport): string {
  const { clusterId, survivors, lost } = report;
  const partitions = report.partitions.filter(({ topic }) => !isInternalTopic(topic));
  const affected = partitions.filter(({ loss }) => loss !== "none");
  const groups = affected.flatMap((partition) =>
    partition.groups.map(({ name, offset }) => [name, nameOf(partition), offset]),
  );
  const beyond = report.kafkaOffsetsBeyondEnd.map((at) => [at.group, nameOf(at), at.offset, at.keptTo]);
  const head = ["PARTITION", "FROM BROKER", "CERTAINLY KEPT", "CERTAINLY LOST", "POSSIBLY LOST"];
  return [
    `Cluster ${clusterId}. Surviving: ${brokersText(survivors)}. ` +
      `Lost: ${lost.length === 0 ? "none" : brokersText(lost)}.`,
    ...(partitions.length === 0 ? [] : [table(head, partitions.map(partitionRow))]),
    ...(groups.length === 0 ? [] : [table(["GROUP", "PARTITION", "CONTINUES AT"], groups)]),
    ...(beyond.length === 0 ? [] : [table(["KAFKA GROUP", "PARTITION", "COMMITTED", "RESET TO"], beyond)]),
    ...[
      recordsNote(partitions, affected),
      ...metadataNotes(report),
      ...storeNotes(report),
      ...clientNotes(report),
      ...kafkaNotes(report),
      ...mqttNotes(report),
      ...durabilityNotes(report),
    ].map(paragraph),
  ].join("\n\n");
}

function partitionRow(report: PartitionReport): (string | number)[] {
  const { sourceNodeId = "-", keptFrom, keptTo, loss, lostTo, lastEntryMs } = report;
  const possibly = `offsets from ${lostTo}${lastEntryMs === undefined ? "" : `, written after ${timeText(lastEntryMs)}`}`;
  const isOpenEnded = loss === "possible" || loss === "certain";
  return [
    nameOf(report),
    sourceNodeId,
    rangeText(keptFrom, keptTo),
    loss === "all" ? "all records" : rangeText(keptTo, lostTo),
    isOpenEnded ? possibly : "-",
  ];
}

function recordsNote(partitions: readonly PartitionReport[], affected: readonly PartitionReport[]): string {
  const damaged = partitions.filter(({ damage, loss }) => damage !== undefined && loss !== "all").map(nameOf);
  const damage =
    damaged.length === 0
      ? ""
      : ` The logs of ${listed(damaged)} are damaged; ` +
        "if kept records cannot be read, quire doctor --deep says what to do.";
  if (affected.length === 0) return `Records: none that a quorum has acknowledged is lost.${damage}`;
  return (
    `Records: in ${plural(affected.length, "partition")}, ` +
    "the lost or damaged replicas were enough to acknowledge records that no survivor has. " +
    "New records get the offsets of the lost ones. " +
    `The newest records that are kept may never have been acknowledged.${damage}`
  );
}

function storeNotes({ fromStore, metadata, partitions }: LossReport): string[] {
  if (fromStore === undefined) return [];
  const continued =
    fromStore.length === 0
      ? ""
      : ` Despite the table, the uploaded records of ${listed(fromStore)} return, as soon as the store can be read.`;
  const forgotten =
    metadata.loss === "none"
      ? ""
      : " If a tiered topic is missing afterwards, quire restore --attach brings back its uploaded records.";
  const ranges = partitions.flatMap((at) =>
    at.storedFrom === undefined ? [] : `${rangeText(at.storedFrom, at.keptFrom)} of ${nameOf(at)}`,
  );
  const stored =
    ranges.length === 0
      ? ""
      : " These uploaded records are kept too, unless the lost brokers have expired, trimmed or compacted them: " +
        `${listed(ranges)}.`;
  return [`Store: objects with lost records stay until their topic is deleted.${stored}${continued}${forgotten}`];
}

function metadataNotes({ metadata: { loss, lastEntryMs }, partitions, forgottenGroups }: LossReport): string[] {
  if (loss === "none") return ["Metadata: nothing is lost."];
  const what = "topics, groups, schedules, users, tokens and rules";
  const changes =
    loss === "all"
      ? `all ${what} are lost.`
      : `changes to ${what}${lastEntryMs === undefined ? "" : ` after ${timeText(lastEntryMs)}`} may be lost.`;
  const adopted = partitions.filter(({ action }) => action === "adopted").map(({ topic }) => topic);
  return [
    [
      `Metadata: ${changes} Repeat such changes, above all deletions of users, tokens and rules.`,
      ...(adopted.length === 0
        ? []
        : [`Partitions whose topics are unknown keep their records, each as a topic of its own: ${listed(adopted)}.`]),
      ...(forgottenGroups.length === 0
        ? []
        : [`These groups are unknown, and lose their offsets: ${listed(forgottenGroups)}.`]),
    ].join(" "),
  ];
}

function clientNotes({ partitions, hasQueues, transactions }: LossReport): string[] {
  const isLossy = partitions.some(({ loss }) => loss !== "none");
  const notes: string[] = [];
  if (isLossy) {
    notes.push(
      "Groups: commits are kept and lost with the records of their partition, " +
        "so a consumer group skips no record, " +
        `but may get some again.${hasQueues ? " Finished jobs may run again." : ""} ` +
        "A program that stores offsets elsewhere must lower those that are beyond the kept records.",
    );
  }
  if (transactions === undefined) return notes;
  const { committed, aborted, abortedInDoubt } = transactions;
  const parts = [
    isLossy
      ? "the newest committed ones may be kept in some partitions and lost in others."
      : "no committed one is lost.",
    ...(committed.length === 0 ? [] : [`Open, and will be committed: ${listed(committed)}.`]),
    ...(aborted.length === 0 ? [] : [`Open, and will be aborted: ${listed(aborted)}.`]),
    ...(abortedInDoubt.length === 0
      ? []
      : [`Open, and will be aborted, although their commit may have been confirmed: ${listed(abortedInDoubt)}.`]),
  ];
  return [...notes, `Transactions: ${parts.join(" ")}`];
}

function kafkaNotes({ partitions, kafkaOffsetsBeyondEnd }: LossReport): string[] {
  if (kafkaOffsetsBeyondEnd.length > 0) {
    return [
      "Kafka's groups: their newest commits may be lost. " +
        "Those in the table lie beyond the kept records, so the groups would skip new records. " +
        "Before new records are written, run for each row: " +
        "quire group reset GROUP --kafka --topic TOPIC:PARTITION --to latest",
    ];
  }
  if (!partitions.some(({ topic }) => topic === KAFKA_GROUPS_TOPIC) || partitions.every(({ loss }) => loss === "none"))
    return [];
  return [
    "Kafka's groups: their newest commits may be lost, or lie beyond the kept records. " +
      "Check their offsets before new records are written.",
  ];
}

function mqttNotes({ partitions }: LossReport): string[] {
  if (!partitions.some(({ topic }) => topic === MQTT_TOPIC) || partitions.every(({ loss }) => loss === "none"))
    return [];
  return [
    "MQTT: the newest sessions, subscriptions and retained messages may be lost. " +
      "Clients may miss messages or get them again, also with QoS 2.",
  ];
}

function durabilityNotes({ partitions }: LossReport): string[] {
  const alone = partitions.filter(({ action, topic }) => action !== "unchanged" && !isInternalTopic(topic)).length;
  return alone === 0
    ? []
    : [
        `Afterwards: in ${plural(alone, "partition")}, ` +
          "one broker alone acknowledges records until enough other replicas are filled.",
      ];
}
