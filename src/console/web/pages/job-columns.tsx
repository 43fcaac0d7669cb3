/** The columns of the lists of jobs. */
import type { DeadReason, JobState } from "../../../client/index.js";
import type { ListedJob } from "../../api/messages.js";
import { formatCount, formatShare, UNKNOWN } from "../model/format.js";
import { formatPlace } from "../model/queues.js";
import { FromNow } from "../parts/from-now.js";
import { Condition } from "../parts/mark.js";
import type { Column } from "../parts/table.js";
import { KeyAndValue } from "./preview.js";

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
const Failure = ({ job: { error, deadReason, amqpDeadReason, holdsKey }, isDead }: { readonly job: ListedJob; readonly isDead: boolean }) => (
  <div class="failure">
    <ErrorText error={error} />
    {!isDead && error === undefined && <span class="muted">none</span>}
    {isDead && (
      <small>
        {deadReason === undefined ? "see the dead-letter topic" : REASONS[amqpDeadReason ?? deadReason]}{" "}
        {holdsKey && <Condition severity="warning">holds its key</Condition>}
      </small>
    )}
  </div>
);

const Progress = ({ share }: { readonly share: number | undefined }) =>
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
const attempts = (title: string): Column<ListedJob> => ({ title, numeric: true, cell: (job) => formatCount(job.attempts) });
const time = (title: string): Column<ListedJob> => ({ title, numeric: true, cell: ({ timeMs }) => <FromNow timeMs={timeMs} /> });
const pastTime = (title: string): Column<ListedJob> => ({ title, numeric: true, cell: ({ timeMs }) => <FromNow timeMs={timeMs} isPast /> });
const failure = (isDead: boolean): Column<ListedJob> => ({ title: "Error", cell: (job) => <Failure job={job} isDead={isDead} /> });

const COLUMNS: Readonly<Record<JobState, readonly Column<ListedJob>[]>> = {
  dead: [failure(true), attempts("Attempts"), pastTime("Died")],
  retrying: [failure(false), attempts("Attempts"), time("Next attempt")],
  running: [
    { title: "Worker", cell: ({ worker }) => <bdi class="worker">{worker}</bdi> },
    { title: "Progress", cell: ({ progress }) => <Progress share={progress} /> },
    attempts("Attempt"),
    pastTime("Began"),
  ],
  waiting: [PRIORITY, attempts("Attempts"), pastTime("Due")],
  delayed: [PRIORITY, time("Due")],
};

export const jobColumns = (state: JobState): readonly Column<ListedJob>[] => [JOB, VALUE, ...COLUMNS[state]];
