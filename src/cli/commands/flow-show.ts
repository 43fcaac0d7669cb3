import { QuireError } from "../../base/errors.ts";
import { printable } from "../../base/text/printable.ts";
import type { FlowDescription } from "../../client/index.ts";
import { formatPlace } from "../../console/web/model/queues.ts";
import { command } from "../command-line/command.ts";
import { showReport, watchOption } from "../live/show-report.ts";
import { connectionOptions } from "../options/connection.ts";
import { jobOf, whichJobOptions } from "../options/job-options.ts";
import { jsonOption } from "../options/shared-options.ts";
import { table } from "../output/print.ts";
import { findQueue, queueArgument, queueTitle, queueTopicOption, queueWords } from "../queues/find-queue.ts";

export const flowShowCommand = command({
  usage: "flow show <group>",
  summary: "Show the flow of a job as a tree, with the state of each job",
  positionals: queueArgument,
  options: { ...whichJobOptions, ...queueTopicOption, ...watchOption, ...jsonOption, ...connectionOptions },
  examples: [["$0 flow show render --id report-7 --watch", "any job of a flow leads to the whole tree"]],
  async run(args) {
    const job = jobOf(args);
    await showReport(args, {
      title: `quire flow show ${queueWords(args)}`,
      async get(quire) {
        // A flow may wait for a group that does not exist yet.
        const { topic, group, vhost } = args;
        const queue = topic !== undefined && vhost === undefined ? { topic, group } : await findQueue(quire, args);
        const flow = await quire.topic(queue.topic).queue(queue.group).flow(job);
        if (flow !== undefined) return flow;
        const name = typeof job === "string" ? printable(job) : formatPlace(job);
        throw new QuireError(
          "JOB_NOT_FOUND",
          `job ${name} of ${queueTitle(queue)} is unknown, is in no flow, or its flow is finished and no longer kept`,
        );
      },
      json: (flow) => flow,
      text: (flow) => table(["TOPIC", "GROUP", "JOB", "ID", "STATE", "ON FAILURE", "ERROR"], rowsOf(flow, "", "")),
    });
  },
});

function rowsOf(job: FlowDescription, branch: string, indent: string): string[][] {
  const { topic, group = "-", id = "-", state, onFailure = "-", error = "-", children, childCount } = job;
  return [
    [branch + topic, group, job.offset < 0 ? "-" : formatPlace(job), printable(id), state, onFailure, printable(error)],
    ...children.flatMap((child, at) =>
      at === childCount - 1 ? rowsOf(child, `${indent}└ `, `${indent}  `) : rowsOf(child, `${indent}├ `, `${indent}│ `),
    ),
    ...(children.length < childCount
      ? [[`${indent}└ and ${childCount - children.length} more`, "", "", "", "", "", ""]]
      : []),
  ];
}
