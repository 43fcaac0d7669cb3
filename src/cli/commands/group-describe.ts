import { QuireError } from "../../base/errors.ts";
import { describeFilter } from "../../base/filters/filter.ts";
import { systemClock } from "../../base/system-ports.ts";
import { lagBound } from "../../base/text/format.ts";
import { printable } from "../../base/text/printable.ts";
import { describeWait } from "../../base/topics/partition-wait.ts";
import type { GroupDescription, GroupPartitionDescription, Quire } from "../../client/index.ts";
import { formatAbout, formatClock, formatDuration } from "../../console/web/model/format.ts";
import { command } from "../command-line/command.ts";
import { showReport, watchOption } from "../live/show-report.ts";
import { connectionOptions } from "../options/connection.ts";
import { groupArgument, jsonOption } from "../options/shared-options.ts";
import { plural, printMessage, properties, table } from "../output/print.ts";
import { rethrowWithQueueHint } from "../queues/find-queue.ts";
import { catchUpMs, catchUpText, isStuck, waitingSinceMs } from "../status/group-lag.ts";
import { hasKafkaGroup, kafkaOption, kindOf, strategyOf } from "../status/kafka-group.ts";
import { blockedReaderLines } from "../status/security-warnings.ts";

const PLACES_SHOWN_MAX = 5;
const ERRORS_SHOWN_MAX = 10;

export const groupDescribeCommand = command({
  usage: "group describe <group>",
  summary: "Show the members of a consumer group, their partitions, and the lag",
  positionals: groupArgument,
  options: { ...kafkaOption, ...watchOption, ...jsonOption, ...connectionOptions },
  examples: [
    [
      "$0 group describe billing",
      "LAG: records that wait. BEHIND: age of the oldest one.\n" +
        "# CATCHES UP IN: time to process them at the present rate.",
    ],
    ["$0 group describe billing --watch", "see whether a slow consumer catches up"],
  ],
  run: (args) =>
    showReport(args, {
      title: `quire group describe ${printable(args.group)}`,
      async get(quire) {
        const group = await describe(quire, args);
        // With --watch, the note would be repeated, and would disturb the screen.
        if (!args.watch && group.kafka === undefined && (await hasKafkaGroup(quire, args.group))) {
          printMessage(
            `Note: this is the Quire group, and a Kafka group is also named ${printable(args.group)}. ` +
              "To see it, add --kafka.",
          );
        }
        return { group, warnings: args.json ? [] : await blockedReaderLines(quire, group.partitions) };
      },
      json: ({ group }) => jsonOf(group),
      text: ({ group, warnings }) => [textOf(group), ...warnings].join("\n\n"),
    }),
});

/** Without `--kafka`, a Kafka group is shown if no Quire group has the name. */
async function describe(
  quire: Quire,
  { group, kafka }: { readonly group: string; readonly kafka: boolean },
): Promise<GroupDescription> {
  try {
    return await quire.groups().describe(group, { kafka });
  } catch (thrown) {
    if (kafka) throw thrown;
    const mayBeKafka =
      thrown instanceof QuireError && (thrown.reason === "GROUP_NOT_FOUND" || thrown.reason === "INVALID_NAME");
    if (mayBeKafka && (await hasKafkaGroup(quire, group))) return await quire.groups().describe(group, { kafka: true });
    return await rethrowWithQueueHint(quire, thrown, { group, command: "describe" });
  }
}

function textOf(group: GroupDescription): string {
  return [
    summaryOf(group),
    ...problemsOf(group),
    ...(group.memberList.length > 0 ? [memberTable(group)] : []),
    ...(group.partitions.length > 0 ? [partitionTable(group)] : []),
  ].join("\n\n");
}

/**
 * Adds `catchUpMs`, `stuck` and `stuckSinceMs` to each partition, and replaces errors and infinite times, which JSON
 * cannot represent.
 */
function jsonOf(group: GroupDescription): object {
  const partitions = group.partitions.map((partition) => {
    const { error, ...rest } = partition;
    const ms = catchUpMs(partition);
    return {
      ...rest,
      catchUpMs: ms === undefined || ms === Number.POSITIVE_INFINITY ? null : Math.round(ms),
      stuck: isStuck(partition),
      stuckSinceMs: isStuck(partition) ? Math.round(waitingSinceMs(partition, systemClock.wallMs())) : null,
      error: error === undefined ? null : { reason: error.reason, message: error.message },
    };
  });
  return { ...group, partitions };
}

function summaryOf(group: GroupDescription): string {
  const { name, state, filter, coordinator, partitions } = group;
  const known = partitions.filter(({ lag }) => lag !== undefined);
  const total = known.reduce((sum, { lag = 0 }) => sum + lag, 0);
  const oldestMs = known.reduce((most, { lagMs = 0 }) => Math.max(most, lagMs), 0);
  const rate = known.reduce((sum, { recordsPerSecond = 0 }) => sum + recordsPerSecond, 0);
  return properties([
    ["group", printable(name)],
    ...(kindOf(group) === "quire" ? [] : [["kind", kindOf(group)] as const]),
    ["state", state],
    ["strategy", printable(strategyOf(group))],
    ...(filter === undefined
      ? []
      : [
          [
            "filter",
            `${printable(describeFilter(filter))} (lag and rate also count the records that do not match)`,
          ] as const,
        ]),
    ["coordinator", coordinator === undefined ? "none" : `broker ${coordinator}`],
    [
      "lag",
      total === 0
        ? "none"
        : `${lagBound(total, filter !== undefined)}${plural(total, "record")}, ` +
          `the oldest is ${formatDuration(oldestMs)} old`,
    ],
    ["rate", `${formatAbout(rate)} records/s`],
  ]);
}

/** Only its protocol knows the connections of such a group's members. */
const memberTable = ({ memberList, protocol }: GroupDescription): string =>
  table(
    ["MEMBER", "INSTANCE", "CLIENT", "ADDRESS", "PARTITIONS", "LAST HEARTBEAT", "SUBSCRIBES"],
    memberList.map(({ memberId, instance, clientId, address, partitions, silentMs, topics, pattern }) => [
      memberId,
      instance ?? "-",
      clientId === "" ? "-" : clientId,
      address ?? (protocol === undefined ? "not connected" : "-"),
      partitions,
      protocol === undefined ? `${formatDuration(silentMs)} ago` : "-",
      pattern === "" ? topics.join(",") : pattern,
    ]),
  );

const partitionTable = ({ partitions, filter }: GroupDescription): string =>
  table(
    ["TOPIC", "PARTITION", "COMMITTED", "LATEST", "LAG", "BEHIND", "RECORDS/S", "CATCHES UP IN", "OWNER"],
    partitions.map((partition) => {
      const { topic, partition: number, committed, latest, lag, lagMs, recordsPerSecond } = partition;
      const rate = recordsPerSecond === undefined ? "?" : formatAbout(recordsPerSecond);
      const behind = lagMs === undefined ? "?" : lag === 0 ? "-" : formatDuration(lagMs);
      return [
        topic,
        number,
        committed ?? (latest === undefined ? "?" : "-"),
        latest ?? "?",
        `${lagBound(lag, filter !== undefined)}${lag ?? "?"}`,
        behind,
        rate,
        catchUpText(partition),
        ownerOf(partition),
      ];
    }),
  );

const ownerOf = ({ owner, next, waitsFor }: GroupPartitionDescription): string => {
  if (waitsFor !== undefined) return describeWait(waitsFor);
  if (next === undefined || next === owner) return owner ?? "-";
  return owner === undefined ? `next ${next}` : `${owner}, next ${next}`;
};

function placeOf(place: GroupPartitionDescription, nowMs: number): string {
  const { topic, partition, committed } = place;
  const offset = committed === undefined ? "its start offset" : `offset ${committed}`;
  const sinceMs = waitingSinceMs(place, nowMs);
  return `${topic}/${partition} at ${offset} since ${formatClock(sinceMs, "local")} (${formatDuration(nowMs - sinceMs)})`;
}

function problemsOf({ partitions, memberList }: GroupDescription): string[] {
  const nowMs = systemClock.wallMs();
  const stuck = partitions.filter(isStuck);
  const byOwner = [...new Set(stuck.map(({ owner = "" }) => owner))].map((owner) => {
    const member = memberList.find(({ memberId }) => memberId === owner);
    const name =
      member?.instance ?? (member?.clientId === "" || member === undefined ? owner : `${member.clientId} (${owner})`);
    const places = stuck.filter((partition) => partition.owner === owner).map((partition) => placeOf(partition, nowMs));
    const shown = `${places.slice(0, PLACES_SHOWN_MAX).join(", ")}${places.length > PLACES_SHOWN_MAX ? " and others" : ""}`;
    // The text names the owner separately, because this member may have owned the partitions for a shorter time.
    return `Stuck: ${shown}. Owner: ${printable(name)}.`;
  });
  const unknown = partitions.flatMap(({ topic, partition, error }) =>
    error === undefined ? [] : [`Unknown: ${topic}/${partition}: ${error.message}`],
  );
  return [...byOwner, ...unknown.slice(0, ERRORS_SHOWN_MAX)];
}
