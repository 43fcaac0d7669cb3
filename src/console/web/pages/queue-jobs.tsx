import { useSignal } from "@preact/signals";
import { useRef } from "preact/hooks";
import { queueLimits } from "../../../base/limits.js";
import type { JobState, QueueDescription } from "../../../client/index.js";
import type { JobsAnswer, ListedJob } from "../../api/messages.js";
import { formatCount } from "../model/format.js";
import { countedJobs, formatPlace } from "../model/queues.js";
import { Choice } from "../parts/choice.js";
import { NotPermitted } from "../parts/permitted.js";
import { Loaded } from "../parts/state.js";
import { type Column, Table } from "../parts/table.js";
import { usePolled } from "../shell/polled.js";
import { pathOf, withQuery } from "../shell/requests.js";
import { lacks, mayChange, onGroup, onTopic } from "../shell/rights.js";
import { changeQuery, links, route } from "../shell/route.js";
import { jobColumns } from "./job-columns.js";
import { cancelJob, discardDead, retryDead } from "./queue-changes.js";

const POLL_MS = 2_000;
/** The list begins short, because further sections follow it. */
const LIMITS = [10, 100, queueLimits.jobsAtOnce] as const;

/** Failures come first. */
const STATES = [
  { value: "dead", text: "Dead", thing: "dead letter" },
  { value: "retrying", text: "Retrying", thing: "retrying job" },
  { value: "running", text: "Running", thing: "running job" },
  { value: "waiting", text: "Waiting", thing: "waiting job" },
  { value: "delayed", text: "Delayed", thing: "delayed job" },
] as const;

interface JobsProps {
  readonly queue: QueueDescription;
  /** Called after a change, so that the page shows its effect at once. */
  readonly onChange: () => void;
}

/** The jobs in one state. The address of the page keeps the choice. */
export function Jobs({ queue, onChange }: JobsProps) {
  // Chosen only once, because the list must not change its subject while somebody reads it.
  const first = useRef(STATES.find(({ value }) => queue[value] > 0) ?? STATES[2]).current;
  const { value: state, thing } = STATES.find(({ value }) => value === route.value.query.get("state")) ?? first;
  const needed = onTopic("read", queue.topic);
  return (
    <section class="jobs" aria-label="Jobs">
      <header class="section-head">
        <h2>Jobs</h2>
        {!lacks(needed) && <Choice label="State of the jobs" options={STATES} value={state} onChange={(value) => changeQuery({ state: value })} />}
      </header>
      {lacks(needed) ? <NotPermitted permission={needed} /> : <JobList key={state} queue={queue} state={state} thing={thing} onChange={onChange} />}
    </section>
  );
}

function JobList({ queue, state, thing, onChange }: JobsProps & { readonly state: JobState; readonly thing: string }) {
  const limit = useSignal<number>(LIMITS[0]);
  const polled = usePolled<JobsAnswer>(withQuery(pathOf("queues", queue.topic, queue.group, "jobs"), { state, limit: limit.value }), POLL_MS);
  const changed = (): void => {
    polled.retry();
    onChange();
  };
  const actions: Column<ListedJob> = { title: "Actions", cell: (job) => <JobActions queue={queue} job={job} state={state} onChange={changed} /> };
  const mayAlter = mayChange(onGroup("alter", queue.group));
  const higher = LIMITS.find((other) => other > limit.value);
  return (
    <Loaded polled={polled} rows={3}>
      {({ jobs }) => {
        if (jobs.length === 0) return <p class="empty">No {thing}s.</p>;
        const isCut = jobs.length >= limit.value && queue[state] > jobs.length;
        return (
          <div>
            <Table
              label={`${thing}s`}
              columns={[...jobColumns(state), ...(mayAlter ? [actions] : [])]}
              rows={jobs}
              keyOf={formatPlace}
              href={({ partition, offset }) => links.record(queue.topic, partition, offset)}
            />
            <footer class="list-end">
              {isCut && (
                <span class="muted">
                  The first {formatCount(jobs.length)} of {countedJobs(queue[state], queue, thing)}, by partition and offset
                </span>
              )}
              {isCut && higher !== undefined && (
                <button
                  type="button"
                  onClick={() => {
                    limit.value = higher;
                  }}
                >
                  Show more
                </button>
              )}
              {state === "dead" && mayAlter && <AllDeadLetters queue={queue} onChange={changed} />}
            </footer>
          </div>
        );
      }}
    </Loaded>
  );
}

const AllDeadLetters = ({ queue, onChange }: JobsProps) => (
  <div class="actions">
    <button type="button" onClick={() => retryDead(queue, "all", onChange)}>
      Retry all
    </button>
    <button type="button" onClick={() => discardDead(queue, "all", onChange)}>
      Discard all
    </button>
  </div>
);

function JobActions({ queue, job, state, onChange }: JobsProps & { readonly job: ListedJob; readonly state: JobState }) {
  const changes = state === "dead" ? { Retry: retryDead, Discard: discardDead } : { Cancel: cancelJob };
  return (
    <span class="row-actions">
      {Object.entries(changes).map(([verb, change]) => (
        <button key={verb} type="button" aria-label={`${verb} job ${job.id ?? formatPlace(job)}`} onClick={() => change(queue, job, onChange)}>
          {verb}
        </button>
      ))}
    </span>
  );
}
