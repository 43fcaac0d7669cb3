import type { ComponentChildren } from "preact";
import { shownKind, shownName } from "../../../base/topics/display-name.ts";
import type { QueueDescription, QueueStatistics, StatisticsPage } from "../../../client/index.ts";
import { blocksReadersOf } from "../model/blocked-readers.ts";
import { formatAbout, formatCount, formatRate, plural } from "../model/format.ts";
import {
  formatOldest,
  formatReported,
  formatWorkers,
  queueSettingRows,
  queueTotalRows,
  queueWaitNotes,
  startedJobs,
} from "../model/queues.ts";
import { Figures } from "../parts/figures.tsx";
import { HistoryChart } from "../parts/history-chart.tsx";
import { Mark } from "../parts/mark.tsx";
import { usePageOf } from "../parts/names.tsx";
import { Page } from "../parts/page.tsx";
import { ActionButton } from "../parts/permitted.tsx";
import { Loaded } from "../parts/state.tsx";
import { type Column, Table } from "../parts/table.tsx";
import { usePolled } from "../shell/polled.ts";
import { pathOf, withQuery } from "../shell/requests.ts";
import { offersChanges, onGroup, onTopic } from "../shell/rights.ts";
import { links } from "../shell/route.ts";
import { changeQueueSettings } from "./change-queue-settings.tsx";
import { askForJobId } from "./job-changes.tsx";
import { Problems, useProblems } from "./problems.tsx";
import { deleteQueue, drainQueue, pauseQueue, resumeQueue } from "./queue-changes.tsx";
import { Jobs } from "./queue-jobs.tsx";
import { Schedules } from "./schedules.tsx";
import { sendJob } from "./send-job.tsx";

const POLL_MS = 2_000;
const RATES = [
  { name: "Sent", series: "records_in" },
  { name: "Done", series: "done" },
  { name: "Failed attempts", series: "failed" },
];
const WAITING = [{ name: "Waiting", series: "waiting" }];

export function QueuePage({ topic, group }: { readonly topic: string; readonly group: string }) {
  const polled = usePolled<QueueDescription>(pathOf("queues", topic, group), POLL_MS);
  // The list has the rates. A topic has at most 100 groups, so one page is enough.
  const list = usePolled<StatisticsPage<QueueStatistics>>(withQuery("/queues", { topic, contains: group }), POLL_MS);
  const problems = useProblems({ topic, group }).filter(
    (problem) => (problem.topic === topic && problem.group === group) || blocksReadersOf(problem, [{ topic }]),
  );
  const { answer, retry: onChange } = polled;
  const subject = { topic, queue: group };
  return (
    <Page
      title={shownName(answer ?? { topic, group })}
      above={{ href: "/queues", text: "Queue groups" }}
      actions={offersChanges() && answer && <Actions queue={answer} onChange={onChange} />}
    >
      <Loaded polled={polled} rows={8}>
        {(queue) => (
          <>
            <Notes queue={queue} />
            <Problems problems={problems} isLinked={false} />
            <QueueFigures queue={queue} rates={list.answer?.items.find((item) => item.group === group)} />
            <div class="columns">
              <HistoryChart
                title="Jobs per second"
                subject={subject}
                lines={RATES}
                format={formatRate}
                height={140}
                least={1}
                hasRange={false}
              />
              <HistoryChart
                title="Waiting jobs"
                subject={subject}
                lines={WAITING}
                format={formatAbout}
                height={140}
                least={10}
              />
            </div>
            <Jobs queue={queue} onChange={onChange} />
            <div class="columns">
              <Priorities queue={queue} />
              <Workers queue={queue} />
            </div>
            <Schedules topic={topic} />
            <div class="columns">
              <Properties title="Settings" rows={queueSettingRows(queue)}>
                <ActionButton needs={onGroup("alter", group)} onClick={() => changeQueueSettings(queue, onChange)}>
                  Change settings
                </ActionButton>
              </Properties>
              <Properties title="Since the group was created" rows={queueTotalRows(queue)} />
            </div>
          </>
        )}
      </Loaded>
    </Page>
  );
}

interface QueueProps {
  readonly queue: QueueDescription;
}

const Actions = ({ queue, onChange }: QueueProps & { readonly onChange: () => void }) => (
  <>
    <ActionButton
      needs={onGroup("alter", queue.group)}
      isPrimary={queue.paused}
      onClick={() => (queue.paused ? resumeQueue : pauseQueue)(queue, onChange)}
    >
      {queue.paused ? "Resume" : "Pause"}
    </ActionButton>
    <ActionButton needs={onTopic("write", queue.topic)} onClick={() => sendJob(queue)}>
      Send a job
    </ActionButton>
    <ActionButton needs={onGroup("alter", queue.group)} onClick={() => askForJobId(queue, onChange)}>
      Cancel a job
    </ActionButton>
    <ActionButton needs={onGroup("delete", queue.group)} onClick={() => drainQueue(queue, onChange)}>
      Drain
    </ActionButton>
    {queue.amqpQueue === undefined ? (
      <ActionButton needs={onGroup("delete", queue.group)} onClick={() => deleteQueue(queue)}>
        Delete
      </ActionButton>
    ) : (
      <OwnPage queue={queue} />
    )}
  </>
);

/** A queue of a protocol is deleted on its own page. */
function OwnPage({ queue }: QueueProps) {
  const href = usePageOf()(queue);
  if (href === links.queue(queue.topic, queue.group)) return null;
  return (
    <a class="button" href={href}>
      Open the {queue.display?.kind}
    </a>
  );
}

/** The topic, and what the numbers below do not show. */
const Notes = ({
  queue: {
    topic,
    display,
    paused,
    unreportedPartitions,
    unfiltered,
    unwrittenDeadLetters,
    deadLetterTopic,
    waits = [],
  },
}: QueueProps) => (
  <div class="notes">
    <p class="muted">
      {display?.role === "" && `${shownKind(display)}. `}
      Runs the records of the topic <a href={links.topic(topic)}>{topic}</a> as jobs
    </p>
    {paused && <Note>Paused: no jobs begin. Running jobs go on, and new ones wait.</Note>}
    {unreportedPartitions > 0 && (
      <Note>
        The numbers lack the jobs of {plural(unreportedPartitions, "partition")}, whose leader does not answer.
      </Note>
    )}
    {queueWaitNotes({ waits }).map((note) => (
      <p key={note} class="muted">
        {note}
      </p>
    ))}
    {unfiltered > 0 && (
      <p class="muted">The numbers lack {plural(unfiltered, "record")} that the filter has not decided on yet.</p>
    )}
    {unwrittenDeadLetters > 0 && (
      <p class="muted">
        The topic {deadLetterTopic} has not acknowledged {plural(unwrittenDeadLetters, "dead letter")} yet.
      </p>
    )}
  </div>
);

const Note = ({ children }: { readonly children: ComponentChildren }) => (
  <p class="note warning">
    <span>
      <Mark severity="warning" /> {children}
    </span>
  </p>
);

function QueueFigures({ queue, rates }: QueueProps & { readonly rates: QueueStatistics | undefined }) {
  const { waiting, delayed, blocked, prefetched, retrying, dead, heldKeys } = queue;
  const about = (count: number): string => formatReported(count, queue, formatAbout);
  return (
    <Figures
      figures={[
        { name: "Waiting", value: about(waiting), more: `oldest: ${formatOldest(queue)}` },
        {
          name: "Running",
          value: about(startedJobs(queue)),
          more: `workers: ${formatWorkers(queue)}${prefetched ? `, prefetched: ${about(prefetched)}` : ""}`,
        },
        { name: "Retrying", value: about(retrying) },
        {
          name: "Dead letters",
          value: about(dead),
          ...(heldKeys > 0 && { more: `held keys: ${formatCount(heldKeys)}` }),
        },
        { name: "Delayed", value: about(delayed), ...(blocked > 0 && { more: `blocked: ${about(blocked)}` }) },
        {
          name: "Done",
          value: formatRate(rates?.donePerSecond),
          more: `failed: ${formatRate(rates?.failedPerSecond)}`,
        },
      ]}
    />
  );
}

function Priorities({ queue }: QueueProps) {
  const rows = queue.waitingByPriority.flatMap((count, priority) => (count > 0 ? { priority, count } : [])).reverse();
  const most = Math.max(...queue.waitingByPriority);
  return (
    <section>
      <header class="section-head">
        <h2>Waiting by priority</h2>
      </header>
      {rows.length === 0 ? (
        <p class="empty">{queue.unreportedPartitions > 0 ? "Unknown" : "No jobs wait."}</p>
      ) : (
        <dl class="bars">
          {rows.map(({ priority, count }) => (
            <div key={priority}>
              <dt>Priority {priority}</dt>
              <dd class="bar" aria-hidden="true">
                <span style={{ width: `${(count / most) * 100}%` }} />
              </dd>
              <dd>{formatReported(count, queue)}</dd>
            </div>
          ))}
        </dl>
      )}
    </section>
  );
}

const WORKERS_SHOWN_MAX = 10;
/** Enough letters to find a worker in a log. */
const ID_LENGTH = 8;

const WORKER_COLUMNS: readonly Column<QueueDescription["workers"][number]>[] = [
  {
    title: "Worker",
    cell: ({ id, description }) => (
      <span title={id}>
        <bdi>{description || id}</bdi> {description !== "" && <small>{id.slice(0, ID_LENGTH)}</small>}
      </span>
    ),
  },
  { title: "Holds", numeric: true, main: true, cell: ({ running }) => plural(running, "job") },
];

const Workers = ({ queue }: QueueProps) => (
  <section>
    <header class="section-head">
      <h2>Workers</h2>
    </header>
    {queue.workers.length === 0 ? (
      <p class="empty">{queue.unreportedPartitions > 0 ? "Unknown" : "No worker is connected."}</p>
    ) : (
      <Table
        label="Workers"
        columns={WORKER_COLUMNS}
        rows={queue.workers.slice(0, WORKERS_SHOWN_MAX)}
        keyOf={({ id }) => id}
      />
    )}
    {queue.workers.length > WORKERS_SHOWN_MAX && (
      <p class="muted more">
        The {formatCount(WORKERS_SHOWN_MAX)} busiest of {formatWorkers(queue)} workers
      </p>
    )}
  </section>
);

const Properties = ({
  title,
  rows,
  children,
}: {
  readonly title: string;
  readonly rows: readonly (readonly [name: string, value: string])[];
  readonly children?: ComponentChildren;
}) => (
  <section>
    <header class="section-head">
      <h2>{title}</h2>
      {children}
    </header>
    <dl class="properties">
      {rows.map(([name, value]) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  </section>
);
