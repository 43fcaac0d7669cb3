import type { TopicStatistics } from "../../../client/index.js";
import { topicHealth } from "../model/conditions.js";
import { formatByteRate, formatBytes, formatCount } from "../model/format.js";
import { Condition } from "../parts/mark.js";
import { Page } from "../parts/page.js";
import { PagedTable } from "../parts/paged-table.js";
import type { Column } from "../parts/table.js";
import { isRestricted, mayCreateTopics } from "../shell/rights.js";
import { links } from "../shell/route.js";
import { createTopic } from "./create-topic.js";

export function TopicHealth({ topic }: { readonly topic: TopicStatistics }) {
  const { severity, text } = topicHealth(topic);
  return <Condition severity={severity}>{text}</Condition>;
}

const COLUMNS: readonly Column<TopicStatistics>[] = [
  { title: "Topic", order: "name", cell: ({ topic }) => topic },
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

export const Topics = () => (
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
    <PagedTable
      path="/topics"
      thing="topic"
      columns={COLUMNS}
      keyOf={({ topic }) => topic}
      href={({ topic }) => links.topic(topic)}
      orderDefault="health"
      empty={<NoTopics />}
    />
  </Page>
);
