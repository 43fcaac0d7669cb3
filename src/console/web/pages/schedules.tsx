import { useSignal } from "@preact/signals";
import { describeHolder } from "../../../base/queues/schedule-rules.ts";
import type { ListedSchedule, SchedulesAnswer } from "../../api/messages.ts";
import { plural } from "../model/format.ts";
import { formatRecurrence } from "../model/queues.ts";
import { confirmChange } from "../parts/confirm.tsx";
import { Filter } from "../parts/filter.tsx";
import { FromNow } from "../parts/from-now.tsx";
import { ActionButton } from "../parts/permitted.tsx";
import { type Column, Table } from "../parts/table.tsx";
import { toast } from "../parts/toast.tsx";
import { usePolled } from "../shell/polled.ts";
import { pathOf, post, withQuery } from "../shell/requests.ts";
import { mayChange, onTopic } from "../shell/rights.ts";
import { links } from "../shell/route.ts";
import { createSchedule, editSchedule } from "./edit-schedule.tsx";
import { KeyAndValue } from "./preview.tsx";
import { runSchedule } from "./send-job.tsx";

const POLL_MS = 5_000;

function When({ schedule }: { readonly schedule: ListedSchedule }) {
  const { topic, overlap, missed, heldBy } = schedule;
  return (
    <span class="job-name recurrence">
      {formatRecurrence(schedule)}
      <small>
        overlap: {overlap}, missed: {missed}
      </small>
      {heldBy !== undefined && (
        <small>
          Held back:{" "}
          {heldBy.group === "" ? (
            describeHolder(heldBy)
          ) : (
            <a href={links.job({ topic, group: heldBy.group }, heldBy)}>{describeHolder(heldBy)}</a>
          )}
        </small>
      )}
    </span>
  );
}

const COLUMNS: readonly Column<ListedSchedule>[] = [
  { title: "Schedule", cell: ({ name }) => name },
  { title: "Value", cell: (schedule) => <KeyAndValue record={schedule} /> },
  { title: "When", cell: (schedule) => <When schedule={schedule} /> },
  { title: "Priority", numeric: true, cell: ({ priority }) => priority },
  {
    title: "Next",
    numeric: true,
    cell: ({ nextMs, problem }) => (nextMs === undefined ? (problem ?? "never") : <FromNow timeMs={nextMs} />),
  },
];

/** The schedules of a topic. Nothing is shown if there are none and the user cannot create one. */
export function Schedules({ topic }: { readonly topic: string }) {
  const contains = useSignal("");
  const { answer, retry } = usePolled<SchedulesAnswer>(
    withQuery(pathOf("topics", topic, "schedules"), { contains: contains.value }),
    POLL_MS,
  );
  /** Keeps the filter, and the focus in it, when its text is deleted. */
  const wasFiltered = useSignal(false);
  const needs = onTopic("write", topic);
  if (answer === undefined || (answer.total === 0 && !wasFiltered.value && !mayChange(needs))) return null;
  const filter = (text: string): void => {
    contains.value = text;
    wasFiltered.value = true;
  };
  const { schedules, total } = answer;
  const actions: Column<ListedSchedule> = {
    title: "Actions",
    cell: (schedule) => (
      <span class="row-actions">
        <button type="button" aria-label={`Run schedule ${schedule.name} now`} onClick={() => runSchedule(schedule)}>
          Run
        </button>
        <button
          type="button"
          aria-label={`Change schedule ${schedule.name}`}
          onClick={() => editSchedule(schedule, retry)}
        >
          Change
        </button>
        <button
          type="button"
          aria-label={`Delete schedule ${schedule.name}`}
          onClick={() => deleteSchedule(schedule, retry)}
        >
          Delete
        </button>
      </span>
    ),
  };
  return (
    <section class="jobs">
      <header class="section-head">
        <h2>Schedules of the topic</h2>
        {(total > schedules.length || wasFiltered.value) && (
          <Filter label="Filter schedules by name" value={contains.value} onChange={filter} />
        )}
        <ActionButton needs={needs} onClick={() => createSchedule(topic, retry)}>
          Create a schedule
        </ActionButton>
      </header>
      {total === 0 ? (
        <p class="muted">No schedules.</p>
      ) : (
        <Table
          label="Schedules"
          columns={mayChange(needs) ? [...COLUMNS, actions] : COLUMNS}
          rows={schedules}
          keyOf={({ name }) => name}
        />
      )}
      {total > schedules.length && <p class="muted more">and {plural(total - schedules.length, "more schedule")}</p>}
    </section>
  );
}

const deleteSchedule = ({ topic, name }: ListedSchedule, onChange: () => void): void =>
  confirmChange({
    title: `Delete the schedule ${name}?`,
    children: (
      <p>
        It appends no further records to <code>{topic}</code>, so no group of the topic gets these jobs. A program that
        sets the schedule when it starts will create it again.
      </p>
    ),
    action: "Delete the schedule",
    isDangerous: true,
    run: async () => {
      await post(pathOf("topics", topic, "schedules", name, "delete"));
      toast(`The schedule ${name} was deleted`);
      onChange();
    },
  });
