/** What the parts of a mirror share. */

import type { Slots } from "../../base/algorithms/slots.ts";
import { QuireError } from "../../base/errors.ts";
import type { Clock } from "../../base/ports.ts";
import type { Quire } from "../../client/index.ts";
import type { Findings } from "./findings.ts";
import type { MirrorSource } from "./mirror-source.ts";
import type { TopicChoice } from "./topic-choice.ts";

export type Side = "source" | "target";

export interface MirrorContext {
  readonly source: MirrorSource;
  readonly target: Quire;
  /** Like `source.finishedJobs`, for the target. */
  readonly finishedInTarget: MirrorSource["finishedJobs"];
  readonly choice: TopicChoice;
  /** Whether the settings of existing copies follow those of their sources. */
  readonly followsSettings: boolean;
  readonly clock: Clock;
  readonly findings: Findings;
  /** One for each range of records in memory. */
  readonly ranges: Slots;
  /** One for each topic or group that a round works on. */
  readonly tasks: Slots;
  /** What this process has written. */
  readonly copied: { records: number; bytes: number };
}

export const sideError = (side: Side, cause: QuireError, more = ""): QuireError =>
  new QuireError(cause.reason, `${side}: ${cause.message}${more}`, { details: cause.details, cause });

/** Returns the result of a request. Its error names the cluster, because both may have the same topics and node ids. */
export const at = <T>(side: Side, request: Promise<T>): Promise<T> =>
  request.catch((thrown: unknown) => {
    throw thrown instanceof QuireError ? sideError(side, thrown) : thrown;
  });

export const hasReason = (thrown: unknown, reason: QuireError["reason"]): thrown is QuireError =>
  thrown instanceof QuireError && thrown.reason === reason;

/**
 * Runs a task of a round when it has a slot. A `QuireError` becomes the problem of the subject, until the task succeeds
 * in a later round.
 */
export async function attempt(
  { tasks, findings }: MirrorContext,
  subject: string,
  task: () => Promise<void>,
): Promise<void> {
  await tasks.acquire();
  try {
    await task();
    findings.solved(subject);
  } catch (thrown) {
    if (!(thrown instanceof QuireError)) throw thrown;
    findings.problem(subject, thrown);
  } finally {
    tasks.release();
  }
}
