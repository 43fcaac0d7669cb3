import type { ListedSchedule, WholeSchedule } from "../../api/messages.ts";
import { DURATION, problemOf } from "../model/quantities.ts";
import { ActionRow } from "../parts/confirm.tsx";
import { CloseRow, Dialog, openDialog } from "../parts/dialog.tsx";
import { Fetched } from "../parts/fetched.tsx";
import { Field, FieldGroup, useForm } from "../parts/field.tsx";
import { toast } from "../parts/toast.tsx";
import { pathOf, post } from "../shell/requests.ts";
import { isValidJob, JobFields, jobBodyOf, jobFormOf } from "./job-fields.tsx";

const OVERLAP = { allow: "send the next job anyway", skip: "skip the occurrence", wait: "wait until it is finished" };
const MISSED = {
  recent: "catch up on the last ten minutes",
  skip: "skip the missed occurrences",
  last: "send the last missed one",
  all: "send all missed ones, up to 1,000",
};

export const createSchedule = (topic: string, onChange: () => void): void =>
  openDialog(
    <Dialog title={`Create a schedule for ${topic}`} wide>
      <ScheduleForm topic={topic} onChange={onChange} />
    </Dialog>,
  );

/** Requests the schedule again, because the list has only the beginning of its record. */
export const editSchedule = ({ topic, name }: ListedSchedule, onChange: () => void): void =>
  openDialog(
    <Dialog title={`Change the schedule ${name}`} wide>
      <Fetched<WholeSchedule> fallback={<CloseRow />} path={pathOf("topics", topic, "schedules", name)}>
        {(schedule) => <ScheduleForm topic={topic} schedule={schedule} onChange={onChange} />}
      </Fetched>
    </Dialog>,
  );

const timesOf = ({
  name = "",
  cron = "",
  timeZone = "",
  everyMs,
  overlap = "allow",
  missed = "recent",
}: Partial<WholeSchedule> = {}) => ({
  name,
  cron,
  timeZone,
  overlap,
  missed,
  kind: everyMs === undefined ? "cron" : "interval",
  every: everyMs === undefined ? "" : DURATION.format(everyMs),
});

function ScheduleForm({
  topic,
  schedule,
  onChange,
}: {
  readonly topic: string;
  readonly schedule?: WholeSchedule;
  readonly onChange: () => void;
}) {
  const [{ name, kind, cron, timeZone, every, overlap, missed }, bind] = useForm(() => timesOf(schedule));
  const [job, bindJob] = useForm(() => jobFormOf(schedule));
  const everyMs = DURATION.parse(every);
  const isNew = schedule === undefined;
  const save = async (): Promise<void> => {
    const times = kind === "cron" ? { cron, timeZone } : { everyMs };
    await post(pathOf("topics", topic, "schedules"), { name, isNew, ...times, overlap, missed, ...jobBodyOf(job) });
    toast(`The schedule ${name} was ${isNew ? "created" : "changed"}`);
    onChange();
  };
  return (
    <>
      <p>
        Each occurrence appends a record to <code>{topic}</code>, for all of its groups. A program that sets this
        schedule when it starts will overwrite it.
      </p>
      {isNew && <Field label="Name" {...bind("name")} />}
      <FieldGroup title="Times">
        <Field
          label="Repeat"
          options={{ cron: "by a cron expression", interval: "at an interval" }}
          {...bind("kind")}
        />
        {kind === "cron" && <Field label="Cron expression" note="Such as 30 8 * * mon-fri" {...bind("cron")} />}
        {kind === "cron" && (
          <Field label="Time zone" placeholder="UTC" note="Such as Europe/Berlin" {...bind("timeZone")} />
        )}
        {kind !== "cron" && (
          <Field
            label="Every"
            note="Such as 5 min. A new interval counts from now."
            problem={problemOf(DURATION, every)}
            {...bind("every")}
          />
        )}
      </FieldGroup>
      <FieldGroup title="Overlapping and missed occurrences">
        <Field label="If the previous job is unfinished" options={OVERLAP} {...bind("overlap")} />
        <Field label="After an outage" options={MISSED} {...bind("missed")} />
      </FieldGroup>
      <JobFields bind={bindJob} />
      <ActionRow
        action={isNew ? "Create the schedule" : "Change the schedule"}
        isReady={name !== "" && (kind === "cron" ? cron !== "" : everyMs !== undefined) && isValidJob(job)}
        run={save}
      />
    </>
  );
}
