import { useSignal } from "@preact/signals";
import { useRef } from "preact/hooks";
import { queueLimits } from "../../../base/limits.ts";
import type { QueueDescription } from "../../../client/index.ts";
import type { JobsAnswer, ListedJob, ListedState } from "../../api/messages.ts";
import { formatAbout, formatCount, plural } from "../model/format.ts";
import { countedJobs, formatJob, formatPlace, formatReported, startedJobs } from "../model/queues.ts";
import { Choice } from "../parts/choice.tsx";
import { Filter } from "../parts/filter.tsx";
import { NotPermitted } from "../parts/permitted.tsx";
import { Loaded } from "../parts/state.tsx";
import { type Column, Table } from "../parts/table.tsx";
import { usePolled } from "../shell/polled.ts";
import { pathOf, withQuery } from "../shell/requests.ts";
import { lacks, mayChange, onGroup, onTopic } from "../shell/rights.ts";
import { changeQuery, links, navigate, route } from "../shell/route.ts";
import { discardDead, JOB_CHANGES, retryDead } from "./job-changes.tsx";
import { jobColumns } from "./job-columns.tsx";

const POLL_MS = 2_000;
/** A search makes the brokers read thousands of jobs. */
const SEARCH_POLL_MS = 15_000;
/** The list begins short, because further sections follow it. */
const LIMITS = [10, 100, queueLimits.jobsAtOnce] as const;

/** Failures come first. */
const STATES = [
  { value: "dead", text: "Dead", thing: "dead letter" },
  { value: "retrying", text: "Retrying", thing: "retrying job" },
  { value: "running", text: "Running", thing: "running job" },
  { value: "waiting", text: "Waiting", thing: "waiting job" },
  { value: "blocked", text: "Blocked", thing: "blocked job" },
  { value: "delayed", text: "Delayed", thing: "delayed job" },
  { value: "finished", text: "Finished", thing: "finished job" },
] as const;

interface JobsProps {
  readonly queue: QueueDescription;
  /** Called after a change, so that the page shows its effect at once. */
  readonly onChange: () => void;
}

interface ListProps extends JobsProps {
  readonly state: ListedState;
  readonly thing: string;
  readonly search: string;
}

/** The jobs in one state. The address of the page keeps the state and the search. */
export function Jobs({ queue, onChange }: JobsProps) {
  const { query } = route.value;
  // Chosen only once, because the list must not change its subject while somebody reads it.
  const first = useRef(
    STATES.find(({ value }) => (value === "finished" ? queue.keepFinished !== undefined : queue[value] > 0)) ??
      STATES[2],
  ).current;
  const { value: state, thing } = STATES.find(({ value }) => value === query.get("state")) ?? first;
  const search = query.get("search") ?? "";
  const needed = onTopic("read", queue.topic);
  const counts = { ...queue, running: startedJobs(queue) };
  const options = STATES.map(({ value, text }) => ({
    value,
    text: value === "finished" ? text : `${text} ${formatReported(counts[value], queue, formatAbout)}`,
  }));
  return (
    <section class="jobs" aria-label="Jobs">
      <header class="section-head">
        <h2>Jobs</h2>
        {!lacks(needed) && (
          <Choice
            label="State of the jobs"
            options={options}
            value={state}
            onChange={(value) => changeQuery({ state: value })}
          />
        )}
      </header>
      {lacks(needed) ? (
        <NotPermitted permission={needed} />
      ) : (
        <>
          <div class="toolbar">
            <Filter
              label="Search ids, errors, keys and values"
              value={search}
              onChange={(text) => changeQuery({ search: text })}
            />
            <FindJob queue={queue} />
          </div>
          <JobList
            key={`${state} ${search}`}
            queue={queue}
            state={state}
            thing={thing}
            search={search}
            onChange={onChange}
          />
          {state === "running" && queue.prefetched !== undefined && (
            <p class="muted more">
              The list includes prefetched jobs, because only a worker knows which jobs it has begun.
            </p>
          )}
        </>
      )}
    </section>
  );
}

function FindJob({ queue }: Pick<JobsProps, "queue">) {
  const id = useRef<HTMLInputElement>(null);
  const open = (event: Event): void => {
    event.preventDefault();
    navigate(links.job(queue, id.current?.value ?? ""));
  };
  return (
    <form class="find-job" onSubmit={open}>
      <input
        ref={id}
        aria-label="Id of a job in any state"
        placeholder="Id of a job in any state"
        required
        autocomplete="off"
        spellcheck={false}
      />
      <button type="submit">Find</button>
    </form>
  );
}

function JobList(props: ListProps) {
  const { queue, state, thing, search, onChange } = props;
  const limit = useSignal<number>(LIMITS[0]);
  const path = withQuery(pathOf("queues", queue.topic, queue.group, "jobs"), { state, search, limit: limit.value });
  const polled = usePolled<JobsAnswer>(path, search === "" ? POLL_MS : SEARCH_POLL_MS);
  /** The rows stand still during a selection. New dead letters would otherwise push the chosen ones out of sight. */
  const selection = useSignal<
    { readonly rows: readonly ListedJob[]; readonly chosen: readonly ListedJob[] } | undefined
  >(undefined);
  const { rows = polled.answer?.jobs ?? [], chosen = [] } = selection.value ?? {};
  const choose = (jobs: readonly ListedJob[]): void => {
    selection.value = jobs.length === 0 ? undefined : { rows, chosen: jobs };
  };
  const changed = (): void => {
    choose([]);
    polled.retry();
    onChange();
  };
  const higher = LIMITS.find((other) => other > limit.value);
  const showMore = (): void => {
    limit.value = higher ?? limit.value;
  };
  const actions: Column<ListedJob> = {
    title: "Actions",
    cell: (job) => <JobActions queue={queue} job={job} state={state} onChange={changed} />,
  };
  const mayAlter = state !== "finished" && mayChange(onGroup("alter", queue.group));
  const maySelect = state === "dead" && mayAlter;
  const total = state === "finished" || search !== "" ? undefined : queue[state];
  const isCut = rows.length >= limit.value && (total === undefined || total > rows.length);
  return (
    <Loaded polled={polled} rows={3}>
      {({ isNewestFirst }) =>
        rows.length === 0 ? (
          <p class="empty">{emptyText(props)}</p>
        ) : (
          <div>
            {maySelect && (
              <DeadLetterActions {...props} rows={rows} chosen={chosen} onChoose={choose} onChange={changed} />
            )}
            <Table
              label={`${thing}s`}
              columns={[...jobColumns(state), ...(mayAlter ? [actions] : [])]}
              rows={rows}
              keyOf={formatPlace}
              href={(job) => links.job(queue, job)}
              selection={
                maySelect ? { chosen, onChoose: choose, labelOf: (job) => `Select job ${formatJob(job)}` } : undefined
              }
            />
            <footer class="list-end">
              {isCut && (
                <span class="muted">
                  The {isNewestFirst ? "newest" : "first"} {formatCount(rows.length)}
                  {total !== undefined && ` of ${countedJobs(total, queue, thing)}`}
                  {!isNewestFirst && ", by partition and offset"}
                </span>
              )}
              {isCut && higher !== undefined && (
                <button type="button" disabled={chosen.length > 0} onClick={showMore}>
                  Show more
                </button>
              )}
              {!isCut && search !== "" && (
                <span class="muted">
                  {plural(rows.length, "match", "matches")}. {SEARCH_RANGE}
                </span>
              )}
            </footer>
          </div>
        )
      }
    </Loaded>
  );
}

const SEARCH_RANGE = "A search examines about 10,000 jobs, and the first 256 bytes of keys and values.";

function emptyText({ queue, state, thing, search }: ListProps): string {
  if (state === "finished" && queue.keepFinished === undefined)
    return "The group keeps no finished jobs or results. Its settings can turn that on.";
  return search === "" ? `No ${thing}s.` : `Found no ${thing} with “${search}”. ${SEARCH_RANGE}`;
}

interface SelectionProps extends ListProps {
  readonly rows: readonly ListedJob[];
  readonly chosen: readonly ListedJob[];
  readonly onChoose: (jobs: readonly ListedJob[]) => void;
}

/** A search offers no "all", which would be mistaken for all of its matches. */
function DeadLetterActions({ queue, search, rows, chosen, onChoose, onChange }: SelectionProps) {
  const jobs = chosen.length === 0 && search === "" ? "all" : chosen;
  const isComplete = chosen.length === rows.length;
  return (
    <div class="selection">
      <label class="check">
        <input
          type="checkbox"
          checked={isComplete}
          indeterminate={chosen.length > 0 && !isComplete}
          onChange={() => onChoose(isComplete ? [] : rows)}
        />
        Select the {formatCount(rows.length)} shown
      </label>
      <span class="muted" role="status">
        {chosen.length > 0 && `${formatCount(chosen.length)} selected; the list does not refresh meanwhile`}
      </span>
      <div class="actions">
        {Object.entries({ Retry: retryDead, Discard: discardDead }).map(([verb, change]) => (
          <button
            key={verb}
            type="button"
            disabled={jobs !== "all" && jobs.length === 0}
            onClick={() => change(queue, jobs, onChange)}
          >
            {verb} {jobs === "all" ? "all" : "selected"}
          </button>
        ))}
      </div>
    </div>
  );
}

/** Rescheduling is left to the job's page, because a row has room for two buttons. */
function JobActions({
  queue,
  job,
  state,
  onChange,
}: JobsProps & { readonly job: ListedJob; readonly state: ListedState }) {
  // The delayed jobs include the blocked ones, which have no time.
  const changes = Object.entries(
    JOB_CHANGES[state === "delayed" && job.timeMs === undefined ? "blocked" : state],
  ).filter(([verb]) => verb !== "Reschedule");
  return (
    <span class="row-actions">
      {changes.map(([verb, change]) => (
        <button
          key={verb}
          type="button"
          aria-label={`${verb} job ${formatJob(job)}`}
          onClick={() => change(queue, job, onChange)}
        >
          {verb}
        </button>
      ))}
    </span>
  );
}
