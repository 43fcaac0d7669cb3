/**
 * The dialogs that change a queue group. Each calls `onChange` afterwards, so that the page shows the effect at once.
 */
import { shownName } from "../../../base/topics/display-name.ts";
import type { QueueDescription, QueueSummary } from "../../../client/index.ts";
import type { CountAnswer } from "../../api/messages.ts";
import { plural } from "../model/format.ts";
import { countedJobs } from "../model/queues.ts";
import { confirmChange } from "../parts/confirm.tsx";
import { toast } from "../parts/toast.tsx";
import { messageOf, pathOf, post } from "../shell/requests.ts";

export const changeQueue = <Answer,>({ topic, group }: QueueSummary, action: string, body = {}): Promise<Answer> =>
  post(pathOf("queues", topic, group, action), body);

/** Rethrows the error of a change that each partition makes separately. */
export function mayBePartial(thrown: unknown): never {
  throw new Error(`Some of the jobs may be changed already. The error: ${messageOf(thrown)}`);
}

export const pauseQueue = (queue: QueueDescription, onChange: () => void): void =>
  confirmChange({
    title: `Pause ${shownName(queue)}?`,
    children: (
      <p>
        No further jobs begin until the group is resumed. Jobs that workers hold go on. Producers can still send jobs,
        which then wait.
      </p>
    ),
    action: "Pause the group",
    run: async () => {
      await changeQueue(queue, "pause");
      toast(`${shownName(queue)} is paused`);
      onChange();
    },
  });

export const resumeQueue = (queue: QueueDescription, onChange: () => void): void =>
  confirmChange({
    title: `Resume ${shownName(queue)}?`,
    children: <p>The workers get jobs again. The group has {countedJobs(queue.waiting, queue, "waiting job")}.</p>,
    action: "Resume the group",
    run: async () => {
      await changeQueue(queue, "resume");
      toast(`${shownName(queue)} hands out jobs again`);
      onChange();
    },
  });

export const drainQueue = (queue: QueueDescription, onChange: () => void): void =>
  confirmChange({
    title: `Drain ${shownName(queue)}?`,
    children: (
      <>
        <p>
          All waiting, delayed and retrying jobs are discarded, at present{" "}
          <strong>{countedJobs(queue.waiting + queue.delayed + queue.retrying, queue)}</strong>. They never run in this
          group. This cannot be undone.
        </p>
        <p>
          Running jobs, dead letters and the records in <code>{queue.topic}</code> stay.
        </p>
      </>
    ),
    action: "Discard the jobs",
    isDangerous: true,
    run: async () => {
      const { count } = await changeQueue<CountAnswer>(queue, "drain").catch(mayBePartial);
      toast(`Discarded ${plural(count, "job")}`);
      onChange();
    },
  });

export const deleteQueue = (queue: QueueDescription): void =>
  confirmChange({
    title: `Delete the queue group ${shownName(queue)}?`,
    children: (
      <>
        <p>
          The group is deleted with{" "}
          <strong>
            {countedJobs(queue.waiting + queue.delayed + queue.running + queue.retrying, queue, "unfinished job")}
          </strong>{" "}
          and {countedJobs(queue.dead, queue, "dead letter")}, and its workers end. This cannot be undone.
        </p>
        <p>
          The records stay in <code>{queue.topic}</code>. A worker that starts later creates the group again, and may
          run finished jobs again.
        </p>
      </>
    ),
    action: "Delete the group",
    isDangerous: true,
    run: () => changeQueue(queue, "delete"),
    destination: () => "/queues",
  });
