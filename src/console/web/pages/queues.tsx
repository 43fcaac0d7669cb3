import type { QueueStatistics, StatisticsPage } from "../../../client/index.ts";
import { formatRate, plural } from "../model/format.ts";
import { formatOldest, formatReported, queueCondition, startedJobs } from "../model/queues.ts";
import { Condition } from "../parts/mark.tsx";
import { Name, usePageOf } from "../parts/names.tsx";
import { Page } from "../parts/page.tsx";
import { PagedTable } from "../parts/paged-table.tsx";
import { type Column, Table } from "../parts/table.tsx";
import { usePolled } from "../shell/polled.ts";
import { withQuery } from "../shell/requests.ts";

function State({ queue }: { readonly queue: QueueStatistics }) {
  const condition = queueCondition(queue);
  return (
    <span class="queue-state">
      {typeof condition === "string" ? (
        <span class="muted">{condition}</span>
      ) : (
        <Condition severity={condition.severity}>{condition.text}</Condition>
      )}
    </span>
  );
}

const count = (title: string, of: (queue: QueueStatistics) => number): Column<QueueStatistics> => ({
  title,
  numeric: true,
  cell: (queue) => <span class={of(queue) === 0 ? "muted" : ""}>{formatReported(of(queue), queue)}</span>,
});

const COLUMNS: readonly Column<QueueStatistics>[] = [
  { title: "State", main: true, cell: (queue) => <State queue={queue} /> },
  { ...count("Waiting", ({ waiting }) => waiting), order: "waiting" },
  {
    title: "Oldest",
    numeric: true,
    order: "oldestWaiting",
    cell: (queue) => <span class={queue.waiting === 0 ? "muted" : ""}>{formatOldest(queue)}</span>,
  },
  count("Running", startedJobs),
  count("Retrying", ({ retrying }) => retrying),
  { ...count("Dead", ({ dead }) => dead), order: "dead" },
  count("Delayed", ({ delayed }) => delayed),
  { title: "Done", numeric: true, cell: ({ donePerSecond }) => formatRate(donePerSecond) },
  count("Workers", ({ workers }) => workers),
];

const NAME: Column<QueueStatistics> = {
  title: "Queue group",
  order: "name",
  cell: (queue) => <Name {...queue} />,
};

const keyOf = ({ topic, group }: QueueStatistics): string => `${topic} ${group}`;

export const Queues = () => (
  <Page title="Queue groups">
    <PagedTable
      path="/queues"
      thing="queue group"
      columns={[NAME, ...COLUMNS]}
      keyOf={keyOf}
      href={usePageOf()}
      orderDefault="oldestWaiting"
      empty={
        <div class="empty">
          <p>No queue groups yet. The first worker creates one, and runs the records of a topic as jobs:</p>
          <pre>await quire.topic("emails").work("mailer", handler);</pre>
        </div>
      }
    />
  </Page>
);

const POLL_MS = 5_000;
const LISTED = 20;

/** The queue groups of a topic. Most topics have none, and then nothing is shown. */
export function QueuesOfTopic({ topic }: { readonly topic: string }) {
  const { answer } = usePolled<StatisticsPage<QueueStatistics>>(
    withQuery("/queues", { topic, order: "oldestWaiting", pageSize: LISTED }),
    POLL_MS,
  );
  const href = usePageOf();
  if (answer === undefined || answer.total === 0) return null;
  const { items, total } = answer;
  return (
    <section>
      <header class="section-head">
        <h2>Queue groups</h2>
      </header>
      <Table
        label="Queue groups of the topic"
        columns={[
          { title: NAME.title, cell: (queue) => (queue.display ? <Name {...queue} /> : queue.group) },
          ...COLUMNS,
        ]}
        rows={items}
        keyOf={keyOf}
        href={href}
      />
      {total > items.length && (
        <p class="muted">and {plural(total - items.length, "more group")}, whose jobs wait less long</p>
      )}
    </section>
  );
}
