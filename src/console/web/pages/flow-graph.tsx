/**
 * A flow as a tree from left to right. It consists of nested lists, so keyboards and screen readers need nothing else.
 */
import { useSignal } from "@preact/signals";
import type { FlowDescription, JobPlace, OnChildFailure } from "../../../client/index.ts";
import type { FlowAnswer } from "../../api/messages.ts";
import { type Bundle, bundlesOf, byState, countFailures, membersOf, pathTo } from "../model/flow.ts";
import { formatCount, plural } from "../model/format.ts";
import { formatJob } from "../model/queues.ts";
import { JobStateText } from "../parts/job-state.tsx";
import { Failure } from "../parts/state.tsx";
import { usePolled } from "../shell/polled.ts";
import { pathOf, withQuery } from "../shell/requests.ts";
import { links } from "../shell/route.ts";

const POLL_MS = 5_000;
/** The levels that are drawn at first. The page's job is on one of them. */
const LEVELS = 3;
const SHOWN_STEP = 20;

const EFFECTS: Readonly<Record<OnChildFailure, string>> = {
  fail: "fails its parent",
  skip: "skips its parent",
  hold: "holds its parent",
  ignore: "its parent ignores this",
};

/** Shows nothing for a job outside of flows. */
export function FlowGraph({
  topic,
  group,
  partition,
  offset,
}: JobPlace & { readonly topic: string; readonly group: string }) {
  const polled = usePolled<FlowAnswer>(
    withQuery(pathOf("queues", topic, group, "flow"), { partition, offset }),
    POLL_MS,
  );
  const root = polled.answer?.root;
  if (root === undefined) return <Failure polled={polled} />;
  const path = pathTo(root, { topic, partition, offset });
  const top = path.at(-LEVELS) ?? root;
  return (
    <section aria-label="Flow">
      <header class="section-head">
        <h2>Flow</h2>
        {byState(membersOf(root)).map(([state, jobs]) => (
          <span key={state}>
            <JobStateText state={state} /> <strong>{formatCount(jobs.length)}</strong>
          </span>
        ))}
      </header>
      <Failure polled={polled} />
      {top !== root && (
        <p class="muted">
          The flow begins {plural(path.length - LEVELS, "level")} higher, with <Name job={root} />.
        </p>
      )}
      <ul class="flow">
        <Branch job={top} path={path} level={1} />
      </ul>
    </section>
  );
}

function Name({ job }: { readonly job: FlowDescription }) {
  const { topic, group, offset, id } = job;
  if (offset < 0) return <bdi>{id ?? "unknown job"}</bdi>;
  return (
    <a
      href={group === undefined ? links.record(topic, job.partition, offset) : links.job({ topic, group }, job)}
      data-row=""
    >
      <bdi>{formatJob(job)}</bdi>
    </a>
  );
}

interface Position {
  /** The jobs from the root to the page's job. */
  readonly path: readonly FlowDescription[];
  readonly level: number;
}

function Branch({ job, path, level }: Position & { readonly job: FlowDescription }) {
  const { topic, group, state, error, onFailure, children, childCount } = job;
  const isCurrent = job === path.at(-1);
  const isOpen = useSignal(level < LEVELS || isCurrent);
  const failures = children.reduce((sum, child) => sum + countFailures(child), 0);
  const toggle = (): void => {
    isOpen.value = !isOpen.value;
  };
  return (
    <li>
      <div class="flow-job" data-state={state} aria-current={isCurrent}>
        <p>
          <Name job={job} /> <JobStateText state={state} />
        </p>
        <small>{[topic, group, state === "dead" && onFailure && EFFECTS[onFailure]].filter(Boolean).join(" · ")}</small>
        {error !== undefined && <bdi title={error}>{error}</bdi>}
        {childCount > 0 && (
          <button type="button" class="link" aria-expanded={isOpen.value} onClick={toggle}>
            {plural(childCount, "child", "children")}
            {failures > 0 && `, ${plural(failures, "failure")} below`}
          </button>
        )}
      </div>
      {childCount > 0 && isOpen.value && (
        <ul>
          {bundlesOf(children, path).map((bundle) => (
            <Siblings key={bundle.state} bundle={bundle} path={path} level={level + 1} />
          ))}
          {childCount > children.length && (
            <li>
              <p class="flow-job muted">{plural(childCount - children.length, "unlisted job")}</p>
            </li>
          )}
        </ul>
      )}
    </li>
  );
}

function Siblings({ bundle: { state, jobs, shown }, ...position }: Position & { readonly bundle: Bundle }) {
  const added = useSignal(0);
  const drawn = jobs.slice(0, shown + added.value);
  const rest = jobs.length - drawn.length;
  const showMore = (): void => {
    added.value = rest === 0 ? 0 : 2 * added.value + SHOWN_STEP;
  };
  return (
    <>
      {drawn.map((job, at) => (
        <Branch key={job.offset < 0 ? at : `${job.topic} ${job.partition} ${job.offset}`} job={job} {...position} />
      ))}
      {state !== undefined && jobs.length > shown && (
        <li>
          <button type="button" class="flow-job bundle" data-state={state} onClick={showMore}>
            <span>{rest === 0 ? "Show fewer" : plural(rest, drawn.length === 0 ? "job" : "more job")}</span>{" "}
            <JobStateText state={state} />
          </button>
        </li>
      )}
    </>
  );
}
