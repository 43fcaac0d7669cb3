import type { StatisticsPage, TopicStatistics } from "../../../client/index.ts";
import { topicHealth } from "../model/conditions.ts";
import { formatByteRate, formatBytes, formatCount, plural } from "../model/format.ts";
import { Condition } from "../parts/mark.tsx";
import { Name, usePageOf } from "../parts/names.tsx";
import { Page } from "../parts/page.tsx";
import { PagedTable } from "../parts/paged-table.tsx";
import { type Column, Table } from "../parts/table.tsx";
import { usePolled } from "../shell/polled.ts";
import { withQuery } from "../shell/requests.ts";
import { isRestricted, mayCreateTopics } from "../shell/rights.ts";
import { changeQuery, links, route } from "../shell/route.ts";
import { createTopic } from "./create-topic.tsx";

export function TopicHealth({ topic }: { readonly topic: TopicStatistics }) {
  const { severity, text } = topicHealth(topic);
  return <Condition severity={severity}>{text}</Condition>;
}

const COLUMNS: readonly Column<TopicStatistics>[] = [
  { title: "Topic", order: "name", cell: (topic) => <Name {...topic} /> },
  { title: "In", numeric: true, main: true, order: "traffic", cell: ({ traffic }) => formatByteRate(traffic?.bytesIn) },
  { title: "Out", numeric: true, cell: ({ traffic }) => formatByteRate(traffic?.bytesOut) },
  { title: "On all disks", numeric: true, order: "size", cell: ({ diskBytes }) => formatBytes(diskBytes) },
  { title: "Partitions", numeric: true, cell: ({ partitions }) => formatCount(partitions) },
  { title: "Replicas", numeric: true, cell: ({ replicas }) => formatCount(replicas) },
  { title: "State", order: "health", cell: (topic) => <TopicHealth topic={topic} /> },
];

export const NoTopics = () => (
  <div class="empty">
    {isRestricted() ? (
      <p>There are no topics that you may see.</p>
    ) : (
      <>
        <p>No topics yet. Create the first one:</p>
        <pre>quire topic create orders --partitions 6</pre>
      </>
    )}
    {mayCreateTopics() && (
      <button type="button" onClick={createTopic}>
        Create a topic
      </button>
    )}
  </div>
);

type TopicsAnswer = StatisticsPage<TopicStatistics> & { readonly derived?: number };

/** A search also finds the derived topics, because somebody who types a name wants to find it. */
export function Topics() {
  const { query } = route.value;
  const showsAll = query.has("derived");
  const isSearch = (query.get("contains") ?? "") !== "";
  const pageOf = usePageOf();
  return (
    <Page
      title="Topics"
      actions={
        mayCreateTopics() && (
          <button type="button" onClick={createTopic}>
            Create a topic
          </button>
        )
      }
    >
      <PagedTable<TopicStatistics, TopicsAnswer>
        path={withQuery("/topics", { withoutDerived: showsAll || isSearch ? undefined : "true" })}
        thing="topic"
        columns={COLUMNS}
        tools={(_, answer) => !isSearch && <DerivedSwitch isOn={showsAll} hidden={answer?.derived ?? 0} />}
        keyOf={({ topic }) => topic}
        href={pageOf}
        orderDefault="health"
        empty={<NoTopics />}
        whyEmpty={({ derived = 0 }) => derived > 0 && <OnlyDerived />}
      />
    </Page>
  );
}

function DerivedSwitch({ isOn, hidden }: { readonly isOn: boolean; readonly hidden: number }) {
  if (!isOn && hidden === 0) return null;
  return (
    <label
      class="derived-switch"
      title="The topics of AMQP queues, replies, retries, dead letters and delayed messages"
    >
      <input type="checkbox" checked={isOn} onChange={() => changeQuery({ derived: isOn ? undefined : "true" })} />
      Show {isOn ? "derived topics" : plural(hidden, "derived topic")}
    </label>
  );
}

const OnlyDerived = () => (
  <p class="empty">
    All topics are derived, for example from <a href="/queues">queues</a>.
  </p>
);

const DERIVED_POLL_MS = 10_000;

/** The topics for the replies, dead letters and delayed messages of a topic. Shows nothing if it has none. */
export function DerivedTopics({ topic }: { readonly topic: string }) {
  const { answer } = usePolled<TopicsAnswer>(withQuery("/topics", { ownerTopic: topic }), DERIVED_POLL_MS);
  if (answer === undefined || answer.total === 0) return null;
  return (
    <section>
      <header class="section-head">
        <h2>Derived topics</h2>
      </header>
      <Table
        label="Derived topics"
        columns={COLUMNS}
        rows={answer.items}
        keyOf={(row) => row.topic}
        href={(row) => links.topic(row.topic)}
      />
    </section>
  );
}
