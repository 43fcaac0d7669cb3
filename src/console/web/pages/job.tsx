import type { ComponentChildren } from "preact";
import { shownName } from "../../../base/topics/display-name.ts";
import type { JobPlace, QueueDescription } from "../../../client/index.ts";
import type { JobAnswer, WholeJob } from "../../api/messages.ts";
import { formatCount, formatDay, formatInstant } from "../model/format.ts";
import { formatJob, formatPlace } from "../model/queues.ts";
import { Figures } from "../parts/figures.tsx";
import { FromNow } from "../parts/from-now.tsx";
import { JobStateText } from "../parts/job-state.tsx";
import { Page } from "../parts/page.tsx";
import { ActionButton } from "../parts/permitted.tsx";
import { Loaded } from "../parts/state.tsx";
import { toast } from "../parts/toast.tsx";
import { copyText } from "../shell/copy-text.ts";
import { usePolled } from "../shell/polled.ts";
import { zone } from "../shell/preferences.ts";
import { pathOf, withQuery } from "../shell/requests.ts";
import { onGroup, onTopic } from "../shell/rights.ts";
import { links } from "../shell/route.ts";
import { FlowGraph } from "./flow-graph.tsx";
import { JOB_CHANGES } from "./job-changes.tsx";
import { DeadReasonText, Progress } from "./job-columns.tsx";
import { OpenedRecord } from "./opened-record.tsx";
import { KeyAndValue } from "./preview.tsx";
import { copyJob } from "./send-job.tsx";
import { ValueView } from "./value-view.tsx";

const POLL_MS = 2_000;
/** Only the dialogs need the group's settings. */
const QUEUE_POLL_MS = 10_000;

/** The job with the `id`, or with the `partition` and `offset`, in the page's address. */
export function JobPage({
  topic,
  group,
  query,
}: {
  readonly topic: string;
  readonly group: string;
  readonly query: URLSearchParams;
}) {
  const id = query.get("id") ?? undefined;
  const asked: JobPlace = { partition: Number(query.get("partition")), offset: Number(query.get("offset")) };
  const polled = usePolled<JobAnswer>(
    withQuery(pathOf("queues", topic, group, "job"), id === undefined ? { ...asked } : { id }),
    POLL_MS,
  );
  const { answer: queue } = usePolled<QueueDescription>(pathOf("queues", topic, group), QUEUE_POLL_MS);
  const job = polled.answer?.job;
  const place = id === undefined ? asked : job;
  return (
    <Page
      title={`Job ${formatJob(job ?? { ...asked, id })}`}
      above={{ href: links.queue(topic, group), text: shownName(queue ?? { topic, group }) }}
      actions={queue && job && <Actions queue={queue} job={job} onChange={polled.retry} />}
    >
      <Loaded polled={polled} rows={3}>
        {() => (job === undefined ? <Unknown queue={queue} /> : <Details job={job} />)}
      </Loaded>
      {place !== undefined && (
        // An id moves to another record when its job is replaced.
        <div key={formatPlace(place)} class="fresh">
          {polled.answer !== undefined && (
            <FlowGraph topic={topic} group={group} partition={place.partition} offset={place.offset} />
          )}
          <Section title="Record">
            <OpenedRecord
              topic={topic}
              partition={place.partition}
              offset={place.offset}
              fallback={job && <KeyAndValue record={job} />}
            />
          </Section>
        </div>
      )}
    </Page>
  );
}

const Unknown = ({ queue }: { readonly queue: QueueDescription | undefined }) => (
  <p class="note" role="status">
    The group does not know this job. It is finished and not kept, was skipped, or was never sent.
    {queue !== undefined && queue.keepFinished === undefined && " To keep finished jobs, change the group's settings."}
  </p>
);

const Actions = ({
  queue,
  job,
  onChange,
}: {
  readonly queue: QueueDescription;
  readonly job: WholeJob;
  readonly onChange: () => void;
}) => (
  <>
    {Object.entries(JOB_CHANGES[job.state]).map(([verb, change]) => (
      <ActionButton key={verb} needs={onGroup("alter", queue.group)} onClick={() => change(queue, job, onChange)}>
        {verb}
      </ActionButton>
    ))}
    <ActionButton needs={onTopic("write", queue.topic)} onClick={() => copyJob(queue, job)}>
      Edit a copy
    </ActionButton>
  </>
);

const TIME_NAMES = {
  waiting: "Due",
  delayed: "Due",
  running: "Began",
  retrying: "Next attempt",
  dead: "Died",
  finished: "Finished",
};

function JobFigures({ job }: { readonly job: WholeJob }) {
  const { state, outcome, timeMs, attempts, priority, progress, worker } = job;
  const exactly = timeMs && `${formatDay(timeMs, zone.value)}, ${formatInstant(timeMs, zone.value)}`;
  return (
    <Figures
      figures={[
        {
          name: "State",
          value: <JobStateText state={outcome ?? state} />,
          more: state === "dead" ? <DeadReasonText job={job} /> : worker && <bdi class="any-length">{worker}</bdi>,
        },
        state === "blocked"
          ? { name: "Due", value: "after its children" }
          : {
              name: TIME_NAMES[state],
              value: <FromNow timeMs={timeMs} isPast={state !== "delayed" && state !== "retrying"} />,
              more: exactly,
            },
        { name: "Attempts", value: formatCount(attempts) },
        state === "running"
          ? { name: "Progress", value: <Progress share={progress} /> }
          : { name: "Priority", value: priority },
      ]}
    />
  );
}

function Details({ job }: { readonly job: WholeJob }) {
  const { error = "", stack = "", outcome, result } = job;
  const trace = stack.includes(error) ? stack : `${error}\n${stack}`.trimEnd();
  return (
    <>
      <JobFigures job={job} />
      {trace !== "" && (
        <Section title={outcome === "done" ? "Why there is no result" : "Last error"} copied={trace}>
          <Trace text={trace} />
        </Section>
      )}
      {result.kind !== "none" && (
        <Section title="Result" copied={result.preview}>
          <ValueView data={result} />
        </Section>
      )}
    </>
  );
}

const LIBRARY_FRAME = /node_modules|[( ]node:/;

/** Mutes the frames of libraries, so that those of the program stand out. */
const Trace = ({ text }: { readonly text: string }) => (
  <pre class="trace">
    {text.split(/(?<=\n)/).map((line, at) => (
      // Lines can repeat.
      <span key={at} class={at > 0 && LIBRARY_FRAME.test(line) ? "muted" : ""}>
        {line}
      </span>
    ))}
  </pre>
);

async function copy(text: string): Promise<void> {
  await copyText(text);
  toast("Copied");
}

const Section = ({
  title,
  copied,
  children,
}: {
  readonly title: string;
  readonly copied?: string;
  readonly children: ComponentChildren;
}) => (
  <section aria-label={title}>
    <header class="section-head">
      <h2>{title}</h2>
      {copied !== undefined && (
        <button type="button" onClick={() => void copy(copied)}>
          Copy
        </button>
      )}
    </header>
    {children}
  </section>
);
