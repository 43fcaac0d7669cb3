import { useSignal } from "@preact/signals";
import { describeFilter } from "../../../base/filters/filter.ts";
import { describeWait } from "../../../base/topics/partition-wait.ts";
import type {
  GroupDescription,
  GroupMemberDescription,
  GroupPartitionDescription,
  GroupStatistics,
  KafkaGroupDetails,
  Problem,
  StalledPartition,
  StatisticsPage,
} from "../../../client/index.ts";
import { blocksReadersOf } from "../model/blocked-readers.ts";
import { formatAbout, formatCount, formatDuration, formatRate, formatTime, plural, UNKNOWN } from "../model/format.ts";
import { Figures } from "../parts/figures.tsx";
import { HistoryChart } from "../parts/history-chart.tsx";
import { Mark } from "../parts/mark.tsx";
import { Page } from "../parts/page.tsx";
import { ActionButton } from "../parts/permitted.tsx";
import { Loaded } from "../parts/state.tsx";
import { type Column, Table } from "../parts/table.tsx";
import { measuredMs } from "../shell/cluster.ts";
import { usePolled } from "../shell/polled.ts";
import { zone } from "../shell/preferences.ts";
import { withQuery } from "../shell/requests.ts";
import { lacks, offersChanges, onGroup, onTopic } from "../shell/rights.ts";
import { links } from "../shell/route.ts";
import { deleteGroup } from "./delete-group.tsx";
import { Trend } from "./group-columns.tsx";
import { MemberName, Members, memberName } from "./group-members.tsx";
import { groupPath, KafkaTag, ProtocolTag } from "./group-name.tsx";
import { Problems, useProblems } from "./problems.tsx";
import { resetGroup } from "./reset-group.tsx";

const POLL_MS = 2_000;
const PAGE = 100;
const FILTER_LENGTH_MAX = 200;
const DELAY = [{ name: "Behind", series: "lag_ms" }];
const LAG = [{ name: "Unprocessed", series: "lag_records" }];

export function GroupPage({ name, kafka = false }: { readonly name: string; readonly kafka?: boolean }) {
  const description = usePolled<GroupDescription>(groupPath({ group: name, kafka }), POLL_MS);
  // The list has the trend and the stalled partition. Its filter selects by a part of the name.
  const list = usePolled<StatisticsPage<GroupStatistics>>(
    withQuery("/groups", { contains: name.slice(0, FILTER_LENGTH_MAX), pageSize: 1000 }),
    POLL_MS,
  );
  const isThis = (other: Pick<Problem, "group" | "kafka">): boolean =>
    other.group === name && (other.kafka ?? false) === kafka;
  const statistics = list.answer?.items.find(isThis);
  const problems = useProblems({ group: name }).filter(
    (problem) => isThis(problem) || blocksReadersOf(problem, description.answer?.partitions),
  );
  const subject = kafka ? { kafkaGroup: name } : { group: name };
  const { answer } = description;
  return (
    <Page
      title={name}
      above={{ href: "/groups", text: "Consumer groups" }}
      actions={offersChanges() && answer !== undefined && <Actions group={answer} stalled={statistics?.stalled} />}
    >
      {answer?.kafka !== undefined && <KafkaDetails {...answer.kafka} />}
      {answer?.protocol !== undefined && (
        <p class="muted">
          <ProtocolTag protocol={answer.protocol} /> The consumers divide the partitions themselves, so only locked
          partitions show a member.
        </p>
      )}
      {answer?.filter !== undefined && (
        <p class="muted">
          Filter: <code>{describeFilter(answer.filter)}</code>. The numbers on this page also count the records that do
          not match.
        </p>
      )}
      {statistics?.stalled !== undefined && <Stalled stalled={statistics.stalled} group={answer} />}
      {statistics?.stalled === undefined && <Problems problems={problems} isLinked={false} />}
      <Loaded polled={list} rows={2}>
        {() => statistics !== undefined && <GroupFigures group={statistics} />}
      </Loaded>
      <div class="columns">
        <HistoryChart
          title="Time behind"
          subject={subject}
          lines={DELAY}
          format={formatDuration}
          height={160}
          least={1_000}
          hasRange={false}
        />
        <HistoryChart
          title="Unprocessed records"
          subject={subject}
          lines={LAG}
          format={formatAbout}
          height={160}
          least={10}
        />
      </div>
      <Loaded polled={description}>
        {({ partitions, memberList }) => (
          <>
            <Partitions partitions={partitions} members={memberList} stalled={statistics?.stalled} />
            <Members members={memberList} />
          </>
        )}
      </Loaded>
    </Page>
  );
}

const KafkaDetails = ({ protocol, protocolType, assignor }: KafkaGroupDetails) => (
  <p class="muted">
    <KafkaTag /> Protocol {protocol}
    {protocolType !== "" && protocolType !== "consumer" && `, type ${protocolType}`}
    {assignor !== "" && `, assignor ${assignor}`}
  </p>
);

/** Where the group is stuck: since when, on which record, and whose work it is. */
function Stalled({
  stalled: { topic, partition, offset, sinceMs, memberId, clientId },
  group,
}: {
  readonly stalled: StalledPartition;
  readonly group: GroupDescription | undefined;
}) {
  const now = measuredMs();
  const members = group?.memberList ?? [];
  const isRead = group?.protocol !== undefined && members.some(({ topics }) => topics.includes(topic));
  const withoutOwner = isRead
    ? "Its consumer makes no progress: look into the logs of the consumers. "
    : "No consumer of this group reads the partition: start one. ";
  const member = members.find((other) => other.memberId === memberId);
  return (
    <div class="problems">
      <a href={links.record(topic, partition, offset)} data-row="">
        <Mark severity="warning" />
        <span class="problem">
          <strong>
            {memberId === undefined ? "Records wait from" : "Stuck on the record at"} offset {offset} of partition{" "}
            {partition} in {topic}
          </strong>
          <span class="remedy">
            {memberId === undefined
              ? withoutOwner
              : `Its consumer is ${member === undefined ? (clientId ?? memberId) : memberName(member)}: ` +
                "look into its log, or restart it. To skip the record, stop the consumers and reset the offsets. "}
            <b>Open the record</b>
          </span>
        </span>
        <time dateTime={new Date(sinceMs).toISOString()}>
          since {formatTime(sinceMs, now, zone.value)} <span class="muted">({formatDuration(now - sinceMs)})</span>
        </time>
      </a>
    </div>
  );
}

const GroupFigures = ({ group }: { readonly group: GroupStatistics }) => (
  <Figures
    figures={[
      {
        name: "Behind",
        value: group.lagMs === 0 ? "0 s" : formatDuration(group.lagMs),
        ...((group.lagGrowth ?? group.stalled) !== undefined && { more: <Trend group={group} /> }),
      },
      { name: "Unprocessed records", value: formatAbout(group.lagRecords) },
      { name: "Processed", value: formatRate(group.recordsPerSecond) },
      { name: "Members", value: formatCount(group.members) },
    ]}
  />
);

function Actions({
  group,
  stalled,
}: {
  readonly group: GroupDescription;
  readonly stalled: StalledPartition | undefined;
}) {
  const { name } = group;
  // One topic that the user may read is enough for a reset.
  const reads = group.partitions.map(({ topic }) => onTopic("read", topic));
  const resetNeeds = (reads.every(lacks) ? reads[0] : undefined) ?? onGroup("read", name);
  return (
    <>
      <ActionButton needs={resetNeeds} onClick={() => resetGroup(group, stalled)}>
        Reset offsets
      </ActionButton>
      <ActionButton needs={onGroup("delete", name)} onClick={() => deleteGroup(name, group.kafka !== undefined)}>
        Delete
      </ActionButton>
    </>
  );
}

const Owner = ({ member }: { readonly member: GroupMemberDescription | undefined }) =>
  member === undefined ? <span class="muted">none</span> : <MemberName member={member} />;

function Partitions({
  partitions,
  members,
  stalled,
}: {
  readonly partitions: readonly GroupPartitionDescription[];
  readonly members: readonly GroupMemberDescription[];
  readonly stalled: StalledPartition | undefined;
}) {
  const shown = useSignal(PAGE);
  const owners = new Map(members.map((member) => [member.memberId, member]));
  const now = measuredMs();
  const columns: readonly Column<GroupPartitionDescription>[] = [
    { title: "Partition", cell: ({ topic, partition }) => `${topic} / ${partition}` },
    {
      title: "Behind",
      numeric: true,
      main: true,
      cell: ({ lag, lagMs }) => (lag === 0 ? "up to date" : formatDuration(lagMs)),
    },
    { title: "Unprocessed", numeric: true, cell: ({ lag }) => formatCount(lag) },
    {
      title: "Next offset",
      numeric: true,
      cell: ({ committed, lag }) => committed ?? (lag === undefined ? UNKNOWN : "start"),
    },
    {
      title: "Last commit",
      numeric: true,
      cell: ({ committedMs }) => (committedMs === undefined ? UNKNOWN : `${formatDuration(now - committedMs)} ago`),
    },
    {
      title: "Member",
      cell: ({ owner, waitsFor }) =>
        waitsFor === undefined ? (
          <Owner member={owner === undefined ? undefined : owners.get(owner)} />
        ) : (
          <span class="muted">{describeWait(waitsFor)}</span>
        ),
    },
  ];
  const sorted = partitions.toSorted((a, b) => (b.lagMs ?? 0) - (a.lagMs ?? 0));
  return (
    <section>
      <header class="section-head">
        <h2>Partitions</h2>
      </header>
      {partitions.length === 0 ? (
        <p class="empty">The group has committed no offsets.</p>
      ) : (
        <Table
          label="Partitions"
          columns={columns}
          rows={sorted.slice(0, shown.value)}
          keyOf={({ topic, partition }) => `${topic} ${partition}`}
          href={({ topic, partition, committed, earliest, lag }) =>
            lag ? links.record(topic, partition, Math.max(committed ?? 0, earliest ?? 0)) : links.topic(topic)
          }
          isMarked={({ topic, partition }) => topic === stalled?.topic && partition === stalled.partition}
        />
      )}
      {partitions.length > shown.value && (
        <button
          type="button"
          class="more"
          onClick={() => {
            shown.value += PAGE;
          }}
        >
          Show more of {plural(partitions.length, "partition")}
        </button>
      )}
    </section>
  );
}
