import type { BrokerStatistics, GroupStatistics, StatisticsPage, TopicStatistics } from "../../../client/index.ts";
import type { ClusterAnswer } from "../../api/messages.ts";
import { diskUse } from "../model/broker-resources.ts";
import {
  formatAbout,
  formatByteRate,
  formatBytes,
  formatCount,
  formatDuration,
  formatRate,
  formatShare,
  plural,
  UNKNOWN,
} from "../model/format.ts";
import { problemEntries } from "../model/problem-entries.ts";
import { Figures } from "../parts/figures.tsx";
import { HistoryChart } from "../parts/history-chart.tsx";
import { Mark } from "../parts/mark.tsx";
import { Name, usePageOf } from "../parts/names.tsx";
import { Page } from "../parts/page.tsx";
import { Loaded } from "../parts/state.tsx";
import { type Column, Table } from "../parts/table.tsx";
import { cluster } from "../shell/cluster.ts";
import { usePolled } from "../shell/polled.ts";
import { DESCRIBE_CLUSTER, lacks, reasonOf } from "../shell/rights.ts";
import { links } from "../shell/route.ts";
import { behindColumn, trendColumn } from "./group-columns.tsx";
import { GroupName, groupKey } from "./group-name.tsx";
import { Problems, Sentence } from "./problems.tsx";
import { NoTopics } from "./topics.tsx";

const POLL_MS = 2_000;
const LISTED = 6;
/** With this height, the first problem also fits on the screen of a small laptop. */
const CHART_HEIGHT = 150;

export const Overview = () => (
  <Page title="Overview">
    {lacks(DESCRIBE_CLUSTER) ? (
      <p class="note">{reasonOf(DESCRIBE_CLUSTER)} Its problems, brokers and traffic are therefore left out.</p>
    ) : (
      <WholeCluster />
    )}
    {cluster.value.answer?.topics === 0 ? <NoTopics /> : <Lists />}
  </Page>
);

/** The problems come last, so that no number of them can push health and traffic off the first screen. */
const WholeCluster = () => (
  <>
    <Loaded polled={cluster.value} rows={4}>
      {(answer) => (
        <>
          <Health answer={answer} />
          <ClusterFigures answer={answer} />
        </>
      )}
    </Loaded>
    <div class="columns">
      <HistoryChart
        title="Records per second"
        subject={CLUSTER}
        lines={RECORDS}
        format={formatRate}
        least={1}
        height={CHART_HEIGHT}
        hasRange={false}
      />
      <HistoryChart
        title="Bytes per second"
        subject={CLUSTER}
        lines={BYTES}
        format={formatByteRate}
        least={1_000}
        height={CHART_HEIGHT}
      />
    </div>
    <Attention />
  </>
);

const CLUSTER = { cluster: "true" };
const RECORDS = [
  { name: "In", series: "records_in" },
  { name: "Out", series: "records_out" },
];
const BYTES = [
  { name: "In", series: "bytes_in" },
  { name: "Out", series: "bytes_out" },
];

function Health({ answer }: { readonly answer: ClusterAnswer }) {
  const { problemCount, brokers, topics, groups, queues } = answer;
  const [worst] = problemEntries(answer);
  if (worst === undefined) {
    return (
      <p class="health">
        <Mark severity="good" />
        <strong>All is well</strong>
        <span class="muted">
          {plural(brokers.length, "broker")}, {plural(topics, "topic")}, {plural(groups, "consumer group")}
          {queues > 0 && `, ${plural(queues, "queue group")}`}
        </span>
      </p>
    );
  }
  const others = problemCount - worst.count;
  return (
    <p class="health">
      <Mark severity={worst.first.severity === "critical" ? "bad" : "warning"} />
      <strong>
        <Sentence text={worst.headline} />
      </strong>
      <a href="#attention">{others > 0 ? `and ${plural(others, "more problem")}` : "What to do"}</a>
    </p>
  );
}

function Attention() {
  const { problems = [], shortenedProblemKinds } = cluster.value.answer ?? {};
  if (problems.length === 0) return null;
  return (
    <section id="attention" aria-label="Needs attention">
      <header class="section-head">
        <h2>Needs attention</h2>
      </header>
      <Problems problems={problems} shortenedProblemKinds={shortenedProblemKinds} />
    </section>
  );
}

function ClusterFigures({ answer: { traffic, brokers, movingPartitions } }: { readonly answer: ClusterAnswer }) {
  const alive = brokers.filter((broker) => broker.alive).length;
  return (
    <Figures
      figures={[
        { name: "In", value: formatByteRate(traffic?.bytesIn), more: `${formatAbout(traffic?.recordsIn)} records/s` },
        {
          name: "Out",
          value: formatByteRate(traffic?.bytesOut),
          more: `${formatAbout(traffic?.recordsOut)} records/s`,
        },
        {
          name: "Brokers",
          value: `${alive} of ${brokers.length}`,
          ...(movingPartitions > 0
            ? { more: `${plural(movingPartitions, "partition")} moving` }
            : leaderSpread(brokers)),
        },
        { name: "Fullest disk", ...fullestDisk(brokers) },
      ]}
    />
  );
}

function leaderSpread(brokers: readonly BrokerStatistics[]): { readonly more?: string } {
  const counts = brokers.flatMap(({ leaders }) => leaders ?? []);
  if (counts.length === 0) return {};
  const least = Math.min(...counts);
  const most = Math.max(...counts);
  const who = counts.length === 1 ? "leads" : "each leads";
  return { more: `${who} ${least === most ? "" : `${formatCount(least)} to `}${plural(most, "partition")}` };
}

/**
 * Also names the disk that is full first. A small disk that fills fast is not the fullest one until shortly before its
 * broker stops.
 */
function fullestDisk(brokers: readonly BrokerStatistics[]): { readonly value: string; readonly more?: string } {
  const disks = brokers.flatMap((broker) => {
    const use = diskUse(broker);
    return use === undefined
      ? []
      : [{ nodeId: broker.nodeId, used: use.used, fullInMs: broker.diskFullInMs ?? Number.POSITIVE_INFINITY }];
  });
  const [fullest] = disks.toSorted((a, b) => b.used - a.used);
  if (fullest === undefined) return { value: UNKNOWN };
  const value = formatShare(fullest.used);
  const first = disks.reduce((soonest, disk) => (disk.fullInMs < soonest.fullInMs ? disk : soonest), fullest);
  if (!Number.isFinite(first.fullInMs)) return { value, more: `broker ${fullest.nodeId}` };
  const subject = first === fullest ? "," : `; broker ${first.nodeId} is`;
  const when = first.fullInMs === 0 ? "" : ` in ${formatDuration(first.fullInMs)}`;
  return { value, more: `broker ${fullest.nodeId}${subject} full${when}` };
}

const TOPIC: Column<TopicStatistics> = { title: "Topic", cell: (row) => <Name {...row} /> };
const BUSIEST: readonly Column<TopicStatistics>[] = [
  TOPIC,
  {
    title: "In and out",
    numeric: true,
    main: true,
    cell: ({ traffic }) => formatByteRate(traffic && traffic.bytesIn + traffic.bytesOut),
  },
];
const LARGEST: readonly Column<TopicStatistics>[] = [
  TOPIC,
  { title: "Size", numeric: true, main: true, cell: ({ logBytes }) => formatBytes(logBytes) },
];
const SLOWEST: readonly Column<GroupStatistics>[] = [
  { title: "Group", cell: (group) => <GroupName {...group} /> },
  { ...behindColumn, main: true },
  trendColumn,
];

const topicName = ({ topic }: TopicStatistics): string => topic;

function Lists() {
  const pageOf = usePageOf();
  return (
    <div class="columns lists">
      <First
        title="Slowest consumer groups"
        all="/groups?order=lagTime"
        columns={SLOWEST}
        nameOf={groupKey}
        linkOf={links.group}
      />
      <First title="Busiest topics" all="/topics?order=traffic" columns={BUSIEST} nameOf={topicName} linkOf={pageOf} />
      <First title="Largest topics" all="/topics?order=size" columns={LARGEST} nameOf={topicName} linkOf={pageOf} />
    </div>
  );
}

interface FirstProps<Item> {
  readonly title: string;
  /** The page with the whole list. The API has the same path. */
  readonly all: string;
  readonly columns: readonly Column<Item>[];
  readonly nameOf: (item: Item) => string;
  readonly linkOf: (item: Item) => string;
}

/** The first rows of a longer list. */
function First<Item>({ title, all, columns, nameOf, linkOf }: FirstProps<Item>) {
  const polled = usePolled<StatisticsPage<Item>>(`${all}&pageSize=${LISTED}`, POLL_MS);
  return (
    <section>
      <header class="section-head">
        <h2>{title}</h2>
        <a href={all}>Show all</a>
      </header>
      <Loaded polled={polled}>
        {({ items }) =>
          items.length === 0 ? (
            <p class="empty">None yet</p>
          ) : (
            <Table label={title} rows={items} keyOf={nameOf} href={linkOf} columns={columns} />
          )
        }
      </Loaded>
    </section>
  );
}
