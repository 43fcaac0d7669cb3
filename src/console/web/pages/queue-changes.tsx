/** The dialogs that change a queue group or its jobs. Each calls `onChange` afterwards, so that the page shows the effect at once. */
import { useSignal } from "@preact/signals";
import type { JobPlace, QueueDescription } from "../../../client/index.js";
import type { CancelAnswer, CountAnswer, ListedJob } from "../../api/messages.js";
import { plural } from "../model/format.js";
import { countedJobs, formatPlace } from "../model/queues.js";
import { ActionRow, confirmChange } from "../parts/confirm.js";
import { Dialog, openDialog } from "../parts/dialog.js";
import { toast } from "../parts/toast.js";
import { messageOf, pathOf, post } from "../shell/requests.js";

const change = <Answer,>({ topic, group }: QueueDescription, action: string, body = {}): Promise<Answer> => post(pathOf("queues", topic, group, action), body);

/** Rethrows the error of a change that each partition makes separately. */
function mayBePartial(thrown: unknown): never {
  throw new Error(`Some of the jobs may be changed already. The error: ${messageOf(thrown)}`);
}

const placeOf = ({ partition, offset }: JobPlace): JobPlace => ({ partition, offset });
const nameOf = (job: ListedJob): string => job.id ?? formatPlace(job);

export const pauseQueue = (queue: QueueDescription, onChange: () => void): void =>
  confirmChange({
    title: `Pause ${queue.group}?`,
    children: <p>No further jobs begin until the group is resumed. Jobs that workers hold go on. Producers can still send jobs, which then wait.</p>,
    action: "Pause the group",
    run: async () => {
      await change(queue, "pause");
      toast(`${queue.group} is paused`);
      onChange();
    },
  });

export const resumeQueue = (queue: QueueDescription, onChange: () => void): void =>
  confirmChange({
    title: `Resume ${queue.group}?`,
    children: <p>The workers get jobs again. The group has {countedJobs(queue.waiting, queue, "waiting job")}.</p>,
    action: "Resume the group",
    run: async () => {
      await change(queue, "resume");
      toast(`${queue.group} hands out jobs again`);
      onChange();
    },
  });

export const drainQueue = (queue: QueueDescription, onChange: () => void): void =>
  confirmChange({
    title: `Drain ${queue.group}?`,
    children: (
      <>
        <p>
          All waiting, delayed and retrying jobs are discarded, at present <strong>{countedJobs(queue.waiting + queue.delayed + queue.retrying, queue)}</strong>
          . They never run in this group. This cannot be undone.
        </p>
        <p>
          Running jobs, dead letters and the records in <code>{queue.topic}</code> stay.
        </p>
      </>
    ),
    action: "Discard the jobs",
    isDangerous: true,
    run: async () => {
      const { count } = await change<CountAnswer>(queue, "drain").catch(mayBePartial);
      toast(`Discarded ${plural(count, "job")}`);
      onChange();
    },
  });

export const deleteQueue = (queue: QueueDescription): void =>
  confirmChange({
    title: `Delete the queue group ${queue.group}?`,
    children: (
      <>
        <p>
          The group is deleted with <strong>{countedJobs(queue.waiting + queue.delayed + queue.running + queue.retrying, queue, "unfinished job")}</strong> and{" "}
          {countedJobs(queue.dead, queue, "dead letter")}, and its workers end. This cannot be undone.
        </p>
        <p>
          The records stay in <code>{queue.topic}</code>. A worker that starts later creates the group again, and may run finished jobs again.
        </p>
      </>
    ),
    action: "Delete the group",
    isDangerous: true,
    run: () => change(queue, "delete"),
    destination: () => "/queues",
  });

const CANCEL_EFFECT = "The job does not run again in this group. If it is running, its worker is asked to stop it. This cannot be undone.";

/** @throws Error if there is no such job, so that the dialog stays open and says so */
async function cancel(queue: QueueDescription, job: string | JobPlace, onChange: () => void): Promise<void> {
  const { cancelled, wasRunning } = await change<CancelAnswer>(queue, "cancel", { job });
  onChange();
  if (!cancelled) throw new Error("Nothing was cancelled: the job is unknown, finished or a dead letter.");
  toast(wasRunning ? "The job was cancelled while it was running" : "The job was cancelled");
}

export const cancelJob = (queue: QueueDescription, job: ListedJob, onChange: () => void): void =>
  confirmChange({
    title: `Cancel the job ${nameOf(job)}?`,
    children: <p>{CANCEL_EFFECT}</p>,
    action: "Cancel the job",
    dismissal: "Keep the job",
    isDangerous: true,
    run: () => cancel(queue, placeOf(job), onChange),
  });

export const askForJobId = (queue: QueueDescription, onChange: () => void): void => openDialog(<CancelById queue={queue} onChange={onChange} />);

function CancelById({ queue, onChange }: { readonly queue: QueueDescription; readonly onChange: () => void }) {
  const id = useSignal("");
  return (
    <Dialog title={`Cancel a job of ${queue.group}`}>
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
      <ActionRow action="Cancel the job" dismissal="Close" isDangerous isReady={id.value !== ""} run={() => cancel(queue, id.value, onChange)} />
    </Dialog>
  );
}

type DeadLetters = ListedJob | "all";

const titleOf = (queue: QueueDescription, job: DeadLetters): string =>
  job === "all" ? `all dead letters of ${queue.group}` : `the dead letter ${nameOf(job)}`;

/** Returns the number of dead letters that were changed. @throws Error if a single job is no dead letter */
async function resolve(queue: QueueDescription, action: string, job: DeadLetters, onChange: () => void): Promise<number> {
  const { count } = await (job === "all"
    ? change<CountAnswer>(queue, action, { job }).catch(mayBePartial)
    : change<CountAnswer>(queue, action, { job: placeOf(job) }));
  onChange();
  if (count === 0 && job !== "all") throw new Error("Nothing was changed: the job is no longer a dead letter, or its topic has not acknowledged it yet.");
  return count;
}

export const retryDead = (queue: QueueDescription, job: DeadLetters, onChange: () => void): void =>
  confirmChange({
    title: `Retry ${titleOf(queue, job)}?`,
    children: (
      <p>
        {job === "all" ? (
          <>
            The group has <strong>{countedJobs(queue.dead, queue, "dead letter")}</strong>. Each
          </>
        ) : (
          "The job"
        )}{" "}
        runs again in this group, with up to {plural(queue.retries.attempts, "attempt")}.
      </p>
    ),
    action: job === "all" ? "Retry all" : "Retry the job",
    run: async () => toast(`Retried ${plural(await resolve(queue, "retry-dead", job, onChange), "dead letter")}`),
  });

export const discardDead = (queue: QueueDescription, job: DeadLetters, onChange: () => void): void =>
  confirmChange({
    title: `Discard ${titleOf(queue, job)}?`,
    children: (
      <p>
        {job === "all" ? (
          <>
            The group has <strong>{countedJobs(queue.dead, queue, "dead letter")}</strong>. Each
          </>
        ) : (
          "The job"
        )}{" "}
        is removed from the group, and cannot be retried any more. {(job === "all" ? queue.heldKeys > 0 : job.holdsKey) && "The later jobs of its key go on. "}
        Its copy in <code>{queue.deadLetterTopic}</code> stays.
      </p>
    ),
    action: job === "all" ? "Discard all" : "Discard the job",
    isDangerous: true,
    run: async () => toast(`Discarded ${plural(await resolve(queue, "discard-dead", job, onChange), "dead letter")}`),
  });
