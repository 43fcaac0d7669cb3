/** The flags of `quire produce` for job ids and the retries of single jobs. */

import { QuireError } from "../../base/errors.ts";
import { ifGiven } from "../../base/if-given.ts";
import { queueLimits } from "../../base/limits.ts";
import { QUEUE_NUMBERS } from "../../base/queues/queue-setting-rows.ts";
import type { SendOptions } from "../../client/index.ts";
import { durationWithin, numberWithin } from "./job-options.ts";

export const sendJobOptions = {
  "job-id": {
    type: "string",
    requiresArg: true,
    describe: "Job id of all records. Queue groups skip further jobs with this id for 5 minutes",
  },
  unique: {
    type: "boolean",
    default: false,
    describe: "With --job-id: skip the job while another one with this id is unfinished",
  },
  replace: { type: "boolean", default: false, describe: "With --job-id: cancel the waiting job with this id" },
  debounce: {
    type: "string",
    requiresArg: true,
    conflicts: "delay",
    describe: "With --job-id: run only the last job, after this quiet time, such as 30s",
  },
  attempts: {
    type: "number",
    requiresArg: true,
    describe: "Failures before a job becomes a dead letter. Default: as the queue group says",
  },
  "retry-delay-min": {
    type: "string",
    requiresArg: true,
    describe: "Pause after the first failure of a job, such as 5s. Default: as the queue group says",
  },
  "retry-delay-max": {
    type: "string",
    requiresArg: true,
    describe: "Longest pause after a failure of a job. Default: as the queue group says",
  },
} as const;

type Args = Readonly<
  Record<"job-id" | "debounce" | "retry-delay-min" | "retry-delay-max", string | undefined> &
    Record<"unique" | "replace", boolean> & { attempts: number | undefined }
>;

/** @throws QuireError INVALID_FIELD */
export function sendJobOptionsOf(args: Args): SendOptions {
  const [mode, other] = (["unique", "replace", "debounce"] as const).filter((flag) => args[flag]);
  if (other !== undefined)
    throw new QuireError("INVALID_FIELD", `--${mode} and --${other} are both given; give one of them`);
  if (mode !== undefined && !args["job-id"]) throw new QuireError("INVALID_FIELD", `--${mode} needs --job-id`);
  const retries = {
    ...ifGiven("attempts", numberWithin("attempts", args.attempts, QUEUE_NUMBERS.failuresMax)),
    ...ifGiven("delayMsMin", durationWithin("retry-delay-min", args["retry-delay-min"], QUEUE_NUMBERS.retryDelayMsMin)),
    ...ifGiven("delayMsMax", durationWithin("retry-delay-max", args["retry-delay-max"], QUEUE_NUMBERS.retryDelayMsMax)),
  };
  return {
    ...ifGiven("jobId", args["job-id"]),
    ...ifGiven("debounceMs", durationWithin("debounce", args.debounce, { min: 0, max: queueLimits.delayMs })),
    ...(args.unique && { unique: true }),
    ...(args.replace && { replace: true }),
    ...(Object.keys(retries).length > 0 && { retries }),
  };
}
