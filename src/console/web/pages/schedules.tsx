import type { ListedSchedule, SchedulesAnswer } from "../../api/messages.js";
import { plural } from "../model/format.js";
import { formatRecurrence } from "../model/queues.js";
import { confirmChange } from "../parts/confirm.js";
import { FromNow } from "../parts/from-now.js";
import { type Column, Table } from "../parts/table.js";
import { toast } from "../parts/toast.js";
import { usePolled } from "../shell/polled.js";
import { pathOf, post } from "../shell/requests.js";
import { mayChange, onTopic } from "../shell/rights.js";
import { KeyAndValue } from "./preview.js";

const POLL_MS = 5_000;

const COLUMNS: readonly Column<ListedSchedule>[] = [
  { title: "Schedule", cell: ({ name }) => name },
  { title: "Value", cell: (schedule) => <KeyAndValue record={schedule} /> },
  { title: "When", cell: formatRecurrence },
  { title: "Priority", numeric: true, cell: ({ priority }) => priority },
  { title: "Next", numeric: true, cell: ({ nextMs, problem }) => (nextMs === undefined ? (problem ?? "never") : <FromNow timeMs={nextMs} />) },
];

/** The schedules of a topic. Most topics have none, and then nothing is shown. */
export function Schedules({ topic }: { readonly topic: string }) {
  const { answer, retry } = usePolled<SchedulesAnswer>(pathOf("topics", topic, "schedules"), POLL_MS);
  if (answer === undefined || answer.total === 0) return null;
  const { schedules, total } = answer;
  const actions: Column<ListedSchedule> = {
    title: "Actions",
    cell: (schedule) => (
      <span class="row-actions">
        <button type="button" aria-label={`Delete schedule ${schedule.name}`} onClick={() => deleteSchedule(schedule, retry)}>
          Delete
        </button>
      </span>
    ),
  };
  return (
    <section class="jobs">
      <header class="section-head">
        <h2>Schedules of the topic</h2>
      </header>
      <Table label="Schedules" columns={mayChange(onTopic("write", topic)) ? [...COLUMNS, actions] : COLUMNS} rows={schedules} keyOf={({ name }) => name} />
      {total > schedules.length && (
        <p class="muted more">
          and {plural(total - schedules.length, "more schedule")}: <code>quire schedule list --topic {topic}</code>
        </p>
      )}
    </section>
  );
}

const deleteSchedule = ({ topic, name }: ListedSchedule, onChange: () => void): void =>
  confirmChange({
    title: `Delete the schedule ${name}?`,
    children: (
      <p>
        It appends no further records to <code>{topic}</code>, so no group of the topic gets these jobs. A program that sets the schedule when it starts will
        create it again.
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
