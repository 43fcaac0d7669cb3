import { isStrict } from "../../../../src/base/queues/queue-settings.ts";
import type { QueueGroupInfo } from "../../../../src/core/cluster/queue-info.ts";
import { HandlerCalls } from "../../checkers/queues/handler-calls.ts";
import { JobLedger } from "../../checkers/queues/job-ledger.ts";
import { changeProblem, type RuleContext } from "../../checkers/queues/job-rules.ts";
import type { Problem } from "../../checkers/violation.ts";

/** The checkers of one queue group in one partition. */
export class ObservedGroup {
  readonly info: QueueGroupInfo;
  readonly ledger: JobLedger;
  readonly calls: HandlerCalls;
  /** Whether the partition has ended the group, because it was deleted. */
  hasEnded = false;

  constructor(
    info: QueueGroupInfo,
    context: Omit<RuleContext, "settings" | "open">,
    report: (problem: Problem | undefined) => void,
  ) {
    this.info = info;
    this.calls = new HandlerCalls(isStrict(info.settings), context.time);
    this.ledger = new JobLedger((job, step) => {
      report(changeProblem(job, step, { ...context, settings: info.settings, open: this.ledger.open }));
      if (step.kind === "settle") report(this.calls.settled(job, step));
    });
  }
}
