import { shownName } from "../../../base/topics/display-name.ts";
import type { GroupStatistics, StatisticsPage } from "../../../client/index.ts";
import type { TopicAnswer } from "../../api/messages.ts";
import { formatRate, plural } from "../model/format.ts";
import { pendingQuorums } from "../model/pending-change.ts";
import { confirmChange } from "../parts/confirm.tsx";
import { HistoryChart } from "../parts/history-chart.tsx";
import { Page } from "../parts/page.tsx";
import { ActionButton, ForbiddenButton } from "../parts/permitted.tsx";
import { Failure, Loaded } from "../parts/state.tsx";
import { Table } from "../parts/table.tsx";
import { type Polled, usePolled } from "../shell/polled.ts";
import { pathOf, post, withQuery } from "../shell/requests.ts";
import { lacks, onTopic } from "../shell/rights.ts";
import { links } from "../shell/route.ts";
import { behindColumn, lagColumn, membersColumn, processedColumn, trendColumn } from "./group-columns.tsx";
import { GroupName, groupKey } from "./group-name.tsx";
import { Partitions } from "./partitions.tsx";
import { Problems, useProblems } from "./problems.tsx";
import { QueuesOfTopic } from "./queues.tsx";
import { Schedules } from "./schedules.tsx";
import { sendRecord } from "./send-record.tsx";
import { SurvivalPicture } from "./survival-picture.tsx";
import { TopicFigures } from "./topic-figures.tsx";
import { TopicSettings } from "./topic-settings.tsx";
import { TopicTiers } from "./topic-tiers.tsx";
import { DerivedTopics } from "./topics.tsx";
import { TrafficPicture } from "./traffic-picture.tsx";

const POLL_MS = 5_000;
const RECORDS = [
  { name: "In", series: "records_in" },
  { name: "Out", series: "records_out" },
];

/** The parts with a fixed height come first, so that they fit on a laptop's screen however many clients there are. */
export function TopicPage({ name }: { readonly name: string }) {
  const polled = usePolled<TopicAnswer>(pathOf("topics", name), POLL_MS);
  const problems = useProblems({ topic: name }).filter(({ topic }) => topic === name);
  const title = shownName({ topic: name, display: polled.answer?.topic.display });
  const pending = polled.answer && pendingQuorums(polled.answer.topic);
  return (
    <Page title={title} above={{ href: "/topics", text: "Topics" }} actions={<Actions name={name} />}>
      <Problems problems={problems} isLinked={false} />
      {pending !== undefined && <p class="note">{pending}</p>}
      <Loaded polled={polled} rows={2}>
        {(answer) => <TopicFigures {...answer} />}
      </Loaded>
      <HistoryChart
        title="Records per second"
        subject={{ topic: name }}
        lines={RECORDS}
        format={formatRate}
        height={140}
        least={1}
      />
      <TrafficPicture topic={name}>
        <small>Topic</small>
        <strong>
          <bdi>{title}</bdi>
        </strong>
        {polled.answer !== undefined && <small>{plural(polled.answer.partitions.length, "partition")}</small>}
      </TrafficPicture>
      <Details polled={polled} name={name} />
    </Page>
  );
}

const Details = ({ polled: { answer }, name }: { readonly polled: Polled<TopicAnswer>; readonly name: string }) => (
  <>
    {answer !== undefined && <TopicTiers partitions={answer.partitions} />}
    {answer !== undefined && <Partitions topic={answer.topic} partitions={answer.partitions} />}
    <Readers topic={name} />
    <QueuesOfTopic topic={name} />
    <Schedules topic={name} />
    <DerivedTopics topic={name} />
    {answer !== undefined && (
      <>
        <SurvivalPicture topic={answer.topic} partitions={answer.partitions} />
        <TopicSettings topic={answer.topic} />
      </>
    )}
  </>
);

const Actions = ({ name }: { readonly name: string }) => (
  <>
    {lacks(onTopic("read", name)) ? (
      <ForbiddenButton needs={onTopic("read", name)}>Records</ForbiddenButton>
    ) : (
      <a class="button primary" href={links.records(name)}>
        Records
      </a>
    )}
    <ActionButton needs={onTopic("write", name)} onClick={() => sendRecord(name)}>
      Send a record
    </ActionButton>
    <ActionButton needs={onTopic("delete", name)} onClick={() => deleteTopic(name)}>
      Delete
    </ActionButton>
  </>
);

const deleteTopic = (name: string): void =>
  confirmChange({
    title: `Delete the topic ${name}?`,
    children: (
      <p>
        All records of <code>{name}</code> are deleted on all brokers, with its queue groups, its schedules and the
        offsets that consumer groups have committed in it. If it is the topic of an AMQP queue, that queue is deleted
        too. This cannot be undone.
      </p>
    ),
    action: "Delete the topic",
    isDangerous: true,
    run: () => post(`${pathOf("topics", name)}/delete`),
    destination: () => "/topics",
  });

/** The consumer groups that read the topic, with the trend of their lag in it. The picture says if there is none. */
function Readers({ topic }: { readonly topic: string }) {
  const polled = usePolled<StatisticsPage<GroupStatistics>>(
    withQuery("/groups", { topic, order: "lagTime", pageSize: 20 }),
    POLL_MS,
  );
  const { items = [], total = 0 } = polled.answer ?? {};
  if (items.length === 0) return null;
  return (
    <section>
      <header class="section-head">
        <h2>Consumer groups</h2>
      </header>
      <Failure polled={polled} />
      <Table
        label="Consumer groups that read the topic"
        rows={items}
        keyOf={groupKey}
        href={links.group}
        columns={[
          { title: "Consumer group", cell: (group) => <GroupName {...group} /> },
          { ...behindColumn, main: true },
          lagColumn,
          trendColumn,
          processedColumn,
          membersColumn,
        ]}
      />
      {total > items.length && (
        <p class="muted">and {plural(total - items.length, "more group")}, which are less far behind</p>
      )}
    </section>
  );
}
