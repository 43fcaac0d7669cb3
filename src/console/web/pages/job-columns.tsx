/** The columns of the lists of jobs. */
import type { DeadReason } from "../../../client/index.ts";
import type { ListedJob, ListedState } from "../../api/messages.ts";
import { formatCount, formatShare, UNKNOWN } from "../model/format.ts";
import { formatPlace } from "../model/queues.ts";
import { FromNow } from "../parts/from-now.tsx";
import { JobStateText } from "../parts/job-state.tsx";
import { Condition } from "../parts/mark.tsx";
import type { Column } from "../parts/table.tsx";
import { KeyAndValue, Preview } from "./preview.tsx";

/** A longer error is folded. */
const ERROR_LENGTH = 90;

const REASONS: Readonly<Record<DeadReason | NonNullable<ListedJob["amqpDeadReason"]>, string>> = {
  failed: "failed too often",
  rejected: "rejected by its handler",
  lost: "its workers died",
  expired: "expired",
  unreadable: "unreadable",
  maxlen: "over the length limit",
  delivery_limit: "over the delivery limit",
};

function ErrorText({ error }: { readonly error: string | undefined }) {
  if (error === undefined) return null;
  const [line = ""] = error.split("\n", 1);
  if (line === error && line.length <= ERROR_LENGTH) return <bdi>{error}</bdi>;
  return (
    <details>
      <summary>
        <bdi>{line}</bdi>
      </summary>
      <pre>{error}</pre>
    </details>
  );
}

/** The broker forgets the reasons of old dead letters. */
export const DeadReasonText = ({ job: { deadReason, amqpDeadReason, holdsKey } }: { readonly job: ListedJob }) => (
  <>
    {deadReason === undefined ? "see the dead-letter topic" : REASONS[amqpDeadReason ?? deadReason]}{" "}
    {holdsKey && <Condition severity="warning">holds its key</Condition>}
  </>
);

const Failure = ({ job, isDead }: { readonly job: ListedJob; readonly isDead: boolean }) => (
  <div class="failure">
    <ErrorText error={job.error} />
    {!isDead && job.error === undefined && <span class="muted">none</span>}
    {isDead && (
      <small>
        <DeadReasonText job={job} />
      </small>
    )}
  </div>
);

const Result = ({ job }: { readonly job: ListedJob }) =>
  job.error === undefined ? (
    <span class="key-and-value result">
      <span class="mono">
        <Preview data={job.result} />
      </span>
    </span>
  ) : (
    <Failure job={job} isDead={false} />
  );

export const Progress = ({ share }: { readonly share: number | undefined }) =>
  share === undefined ? (
    <span class="muted">{UNKNOWN}</span>
  ) : (
    <span class="progress">
      <span class="bar" aria-hidden="true">
        <span style={{ width: `${share * 100}%` }} />
      </span>
      {formatShare(share)}
    </span>
  );

const JOB: Column<ListedJob> = {
  title: "Job",
  cell: (job) => (
    <span class="job-name">
      <bdi>{job.id ?? formatPlace(job)}</bdi> {job.id !== undefined && <small>{formatPlace(job)}</small>}
    </span>
  ),
};
const VALUE: Column<ListedJob> = { title: "Value", cell: (job) => <KeyAndValue record={job} /> };
const PRIORITY: Column<ListedJob> = { title: "Priority", numeric: true, cell: ({ priority }) => priority };
const attempts = (title: string): Column<ListedJob> => ({
  title,
  numeric: true,
  cell: (job) => formatCount(job.attempts),
});
const time = (title: string): Column<ListedJob> => ({
  title,
  numeric: true,
  cell: ({ timeMs }) => <FromNow timeMs={timeMs} />,
});
const pastTime = (title: string): Column<ListedJob> => ({
  title,
  numeric: true,
  cell: ({ timeMs }) => <FromNow timeMs={timeMs} isPast />,
});
const failure = (isDead: boolean): Column<ListedJob> => ({
  title: "Error",
  cell: (job) => <Failure job={job} isDead={isDead} />,
});

const COLUMNS: Readonly<Record<ListedState, readonly Column<ListedJob>[]>> = {
  dead: [failure(true), attempts("Attempts"), pastTime("Died")],
  retrying: [failure(false), attempts("Attempts"), time("Next attempt")],
  running: [
    { title: "Worker", cell: ({ worker }) => <bdi class="worker">{worker}</bdi> },
    { title: "Progress", cell: ({ progress }) => <Progress share={progress} /> },
    attempts("Attempt"),
    pastTime("Began"),
  ],
  waiting: [PRIORITY, attempts("Attempts"), pastTime("Due")],
  delayed: [
    PRIORITY,
    {
      title: "Due",
      numeric: true,
      cell: ({ timeMs }) => (timeMs === undefined ? "after its children" : <FromNow timeMs={timeMs} />),
    },
  ],
  blocked: [PRIORITY],
  finished: [
    { title: "Result", cell: (job) => <Result job={job} /> },
    { title: "Outcome", main: true, cell: ({ outcome }) => <JobStateText state={outcome ?? "finished"} /> },
    attempts("Attempts"),
    pastTime("Finished"),
  ],
};

export const jobColumns = (state: ListedState): readonly Column<ListedJob>[] => [JOB, VALUE, ...COLUMNS[state]];
