/** Selects the dead letters of `queue dead retry` and `queue dead discard`. */
import { QuireError } from "../../base/errors.ts";
import type { JobPlace } from "../../client/index.ts";
import { formatPlace } from "../../console/web/model/queues.ts";
import { ExitCode } from "../command-line/exit-codes.ts";
import { parsePlace } from "../options/job-options.ts";
import { plural, printMessage } from "../output/print.ts";

export type DeadLetterChoice = "all" | readonly JobPlace[];

export const deadLetterOptions = {
  job: {
    type: "string",
    array: true,
    requiresArg: true,
    describe: "A dead letter by its partition and offset, such as 3:1200; can be given several times",
  },
  all: { type: "boolean", default: false, describe: "All dead letters of the group" },
} as const;

/** @throws QuireError INVALID_FIELD */
export function deadLetterChoice({
  job,
  all,
}: {
  readonly job: readonly string[] | undefined;
  readonly all: boolean;
}): DeadLetterChoice {
  if (job !== undefined && all)
    throw new QuireError("INVALID_FIELD", "--job and --all exclude each other; give one of them");
  if (job !== undefined) return [...new Map(job.map(parsePlace).map((place) => [formatPlace(place), place])).values()];
  if (all) return "all";
  throw new QuireError("INVALID_FIELD", "no dead letter is named; give --job PARTITION:OFFSET, or --all");
}

/** Prints a message and sets the exit code if some of the named jobs were not dead letters. */
export function reportMissing(choice: DeadLetterChoice, found: number, words: string): void {
  if (choice === "all" || found >= choice.length) return;
  process.exitCode = ExitCode.notFound;
  const missing = plural(choice.length - found, "named job is not a dead letter", "named jobs are not dead letters");
  printMessage(`quire: ${missing}; quire queue dead list ${words} shows the present ones`);
}
