import type { QueueSummary } from "../../../client/index.ts";
import type { ListedJob, ListedSchedule, SentAnswer, WholeRecord, WholeSchedule } from "../../api/messages.ts";
import { DURATION, problemOf } from "../model/quantities.ts";
import { formatJob, formatPlace } from "../model/queues.ts";
import { ActionRow } from "../parts/confirm.tsx";
import { CloseRow, Dialog, openDialog } from "../parts/dialog.tsx";
import { Fetched } from "../parts/fetched.tsx";
import { Field, FieldGroup, useForm } from "../parts/field.tsx";
import { toast } from "../parts/toast.tsx";
import { pathOf, post } from "../shell/requests.ts";
import { links } from "../shell/route.ts";
import { isValidJob, JobFields, type JobTemplate, jobBodyOf, jobFormOf } from "./job-fields.tsx";
import { isWholeRecord } from "./value-view.tsx";

export const sendJob = ({ topic, group }: QueueSummary): void =>
  openDialog(
    <Dialog title={`Send a job to ${topic}`} wide>
      <SendJob topic={topic} group={group} />
    </Dialog>,
  );

/** Records cannot change, so a job with wrong data is corrected in a copy. */
export const copyJob = ({ topic, group }: QueueSummary, job: ListedJob): void =>
  openDialog(
    <Dialog title={`Send a copy of the job ${formatJob(job)}`} wide>
      <p>The original stays as it is. The copy has only the options below, and belongs to no flow.</p>
      <Fetched<WholeRecord>
        fallback={<CloseRow />}
        path={pathOf("topics", topic, "records", job.partition, job.offset)}
      >
        {(record) =>
          isWholeRecord(record) ? (
            <SendJob topic={topic} group={group} template={{ ...record, priority: job.priority }} />
          ) : (
            <>
              <p class="note bad">The console edits only records of up to 1 MB.</p>
              <CloseRow />
            </>
          )
        }
      </Fetched>
    </Dialog>,
  );

export function runSchedule({ topic, name }: ListedSchedule): void {
  const header = { name: "quire-schedule", value: { kind: "text", preview: name, bytes: name.length } } as const;
  openDialog(
    <Dialog title={`Run the schedule ${name} now`} wide>
      <p>This is an extra job. It moves no occurrence, and may overlap with one whatever the schedule says.</p>
      <Fetched<WholeSchedule> fallback={<CloseRow />} path={pathOf("topics", topic, "schedules", name)}>
        {(schedule) => <SendJob topic={topic} template={{ ...schedule, headers: [...schedule.headers, header] }} />}
      </Fetched>
    </Dialog>,
  );
}

function SendJob({
  topic,
  group,
  template,
}: {
  readonly topic: string;
  readonly group?: string;
  readonly template?: JobTemplate;
}) {
  const [job, bindJob] = useForm(() => jobFormOf(template));
  const [{ id, delay }, bind] = useForm(() => ({ id: "", delay: "" }));
  const problem = problemOf(DURATION, delay);
  const send = async (): Promise<void> => {
    const sent = await post<SentAnswer>(pathOf("topics", topic, "records"), {
      ...jobBodyOf(job),
      jobId: id || undefined,
      delayMs: DURATION.parse(delay),
    });
    if (sent.duplicateOf !== undefined) {
      const { partition, offset } = sent.original ?? { partition: sent.partition, offset: sent.duplicateOf };
      throw new Error(`The job does not run, because the job ${partition}:${offset} has the same id.`);
    }
    const href =
      group === undefined ? links.record(topic, sent.partition, sent.offset) : links.job({ topic, group }, sent);
    toast(
      <>
        Sent the job <a href={href}>{id || formatPlace(sent)}</a>
      </>,
    );
  };
  return (
    <>
      <JobFields bind={bindJob} />
      <FieldGroup title="Options">
        <Field label="Job id" placeholder="none" {...bind("id")} />
        <Field label="Delay" placeholder="none" problem={problem} {...bind("delay")} />
      </FieldGroup>
      <p>
        All groups and consumers of <code>{topic}</code> get this record.
      </p>
      <ActionRow action="Send the job" isReady={problem === undefined && isValidJob(job)} run={send} />
    </>
  );
}
