/** The dialogs that change jobs. Each calls `onChange` afterwards, so that the page shows the effect at once. */
import { useSignal } from "@preact/signals";
import { shownName } from "../../../base/topics/display-name.ts";
import type { JobPlace, QueueDescription } from "../../../client/index.ts";
import type { CancelAnswer, CountAnswer, ListedJob, ListedState } from "../../api/messages.ts";
import { parseTimeField, plural } from "../model/format.ts";
import { DURATION, problemOf } from "../model/quantities.ts";
import { countedJobs, formatJob } from "../model/queues.ts";
import { ActionRow, confirmChange } from "../parts/confirm.tsx";
import { Dialog, openDialog } from "../parts/dialog.tsx";
import { Field, useForm } from "../parts/field.tsx";
import { toast } from "../parts/toast.tsx";
import { zone } from "../shell/preferences.ts";
import { changeQueue, mayBePartial } from "./queue-changes.tsx";

type JobChange = (queue: QueueDescription, job: ListedJob, onChange: () => void) => void;

const placeOf = ({ partition, offset }: JobPlace): JobPlace => ({ partition, offset });

const CANCEL_EFFECT =
  "The job does not run again in this group. If it is running, its worker is asked to stop it. This cannot be undone.";

/** @throws Error if there is no such job, so that the dialog stays open and says so */
async function cancel(queue: QueueDescription, job: string | JobPlace, onChange: () => void): Promise<void> {
  const { cancelled, wasRunning } = await changeQueue<CancelAnswer>(queue, "cancel", { job });
  onChange();
  if (!cancelled) throw new Error("Nothing was cancelled: the job is unknown, finished or a dead letter.");
  toast(wasRunning ? "The job was cancelled while it was running" : "The job was cancelled");
}

const cancelJob: JobChange = (queue, job, onChange) =>
  confirmChange({
    title: `Cancel the job ${formatJob(job)}?`,
    children: <p>{CANCEL_EFFECT}</p>,
    action: "Cancel the job",
    dismissal: "Keep the job",
    isDangerous: true,
    run: () => cancel(queue, placeOf(job), onChange),
  });

export const askForJobId = (queue: QueueDescription, onChange: () => void): void =>
  openDialog(<CancelById queue={queue} onChange={onChange} />);

function CancelById({ queue, onChange }: { readonly queue: QueueDescription; readonly onChange: () => void }) {
  const id = useSignal("");
  return (
    <Dialog title={`Cancel a job of ${shownName(queue)}`}>
      <label>
        Job id
        <input
          autocomplete="off"
          spellcheck={false}
          value={id.value}
          onInput={({ currentTarget }) => {
            id.value = currentTarget.value;
          }}
        />
        <small>The jobId that the producer has sent with the record</small>
      </label>
      <p>{CANCEL_EFFECT}</p>
      <ActionRow
        action="Cancel the job"
        dismissal="Close"
        isDangerous
        isReady={id.value !== ""}
        run={() => cancel(queue, id.value, onChange)}
      />
    </Dialog>
  );
}

async function move(queue: QueueDescription, job: ListedJob, time: object, onChange: () => void): Promise<void> {
  const { count } = await changeQueue<CountAnswer>(queue, "reschedule", { job: placeOf(job), ...time });
  onChange();
  if (count === 0) throw new Error("Nothing was changed: the job has begun, has ended, or waits for its children.");
  toast(`The job ${formatJob(job)} was rescheduled`);
}

const promoteJob: JobChange = (queue, job, onChange) =>
  confirmChange({
    title: `Promote the job ${formatJob(job)}?`,
    children: <p>The job becomes due now, in this group only. The group's order and limits still apply.</p>,
    action: "Promote the job",
    run: () => move(queue, job, { delayMs: 0 }, onChange),
  });

const rescheduleJob: JobChange = (queue, job, onChange) =>
  openDialog(<Reschedule job={job} run={(time) => move(queue, job, time, onChange)} />);

function Reschedule({ job, run }: { readonly job: ListedJob; readonly run: (time: object) => Promise<void> }) {
  const [{ kind, delay, time }, bind] = useForm(() => ({ kind: "delayMs", delay: "1 h", time: "" }));
  const ms = kind === "delayMs" ? DURATION.parse(delay) : parseTimeField(time, zone.value);
  return (
    <Dialog title={`Reschedule the job ${formatJob(job)}`}>
      <Field label="Run" options={{ delayMs: "after a delay", deliverAtMs: "at a time" }} {...bind("kind")} />
      {kind === "delayMs" && <Field label="Delay from now" problem={problemOf(DURATION, delay)} {...bind("delay")} />}
      {kind !== "delayMs" && (
        <label>
          Time ({zone.value})
          <input
            type="datetime-local"
            value={time}
            onInput={({ currentTarget }) => bind("time").onChange(currentTarget.value)}
          />
        </label>
      )}
      <p>The job becomes due then, in this group only.</p>
      <ActionRow action="Reschedule the job" isReady={Number.isFinite(ms)} run={() => run({ [kind]: ms })} />
    </Dialog>
  );
}

type DeadLetters = ListedJob | readonly ListedJob[] | "all";

/** Returns the words for dead letters in a title, at the start of a sentence, and on a button. */
function wordsFor(queue: QueueDescription, jobs: DeadLetters) {
  if (jobs === "all") {
    const subject = (
      <>
        The group has <strong>{countedJobs(queue.dead, queue, "dead letter")}</strong>. Each
      </>
    );
    return { title: `all dead letters of ${shownName(queue)}`, subject, object: "all" };
  }
  if ("offset" in jobs) return { title: `the dead letter ${formatJob(jobs)}`, subject: "The job", object: "the job" };
  return {
    title: plural(jobs.length, "selected dead letter"),
    subject: "Each job",
    object: plural(jobs.length, "job"),
  };
}

/** Returns how many dead letters were changed, in words. @throws Error if none of the named jobs is a dead letter */
async function resolve(
  queue: QueueDescription,
  action: string,
  jobs: DeadLetters,
  onChange: () => void,
): Promise<string> {
  const { count } = await (jobs !== "all" && "offset" in jobs
    ? changeQueue<CountAnswer>(queue, action, { job: placeOf(jobs) })
    : changeQueue<CountAnswer>(queue, action, { job: jobs === "all" ? jobs : jobs.map(placeOf) }).catch(mayBePartial));
  onChange();
  if (count === 0 && jobs !== "all")
    throw new Error(
      "Nothing was changed: the job is no longer a dead letter, or its topic has not acknowledged it yet.",
    );
  return Array.isArray(jobs) && count < jobs.length
    ? `${count} of ${plural(jobs.length, "dead letter")}`
    : plural(count, "dead letter");
}

export function retryDead(queue: QueueDescription, jobs: DeadLetters, onChange: () => void): void {
  const { title, subject, object } = wordsFor(queue, jobs);
  confirmChange({
    title: `Retry ${title}?`,
    children: (
      <p>
        {subject} runs again in this group, with up to {plural(queue.retries.attempts, "attempt")} unless it was sent
        with its own number.
      </p>
    ),
    action: `Retry ${object}`,
    run: async () => toast(`Retried ${await resolve(queue, "retry-dead", jobs, onChange)}`),
  });
}

export function discardDead(queue: QueueDescription, jobs: DeadLetters, onChange: () => void): void {
  const { title, subject, object } = wordsFor(queue, jobs);
  const holdsKey = jobs === "all" ? queue.heldKeys > 0 : [jobs].flat().some((job) => job.holdsKey);
  confirmChange({
    title: `Discard ${title}?`,
    children: (
      <p>
        {subject} is removed from the group, and cannot be retried any more.{" "}
        {holdsKey && "The later jobs of its key go on. "}
        Its copy in <code>{queue.deadLetterTopic}</code> stays.
      </p>
    ),
    action: `Discard ${object}`,
    isDangerous: true,
    run: async () => toast(`Discarded ${await resolve(queue, "discard-dead", jobs, onChange)}`),
  });
}

/** The changes that each state permits, by the verb on their button. */
export const JOB_CHANGES: Readonly<Record<ListedState, Readonly<Record<string, JobChange>>>> = {
  dead: { Retry: retryDead, Discard: discardDead },
  retrying: { Promote: promoteJob, Reschedule: rescheduleJob, Cancel: cancelJob },
  delayed: { Promote: promoteJob, Reschedule: rescheduleJob, Cancel: cancelJob },
  waiting: { Reschedule: rescheduleJob, Cancel: cancelJob },
  running: { Cancel: cancelJob },
  blocked: { Cancel: cancelJob },
  finished: {},
};
