/** Jobs and verdicts as Take, Settle and StreamJobs present them: one message for each job. */

import { QuireError } from "../../base/errors.ts";
import type { LeaseDelivery, Verdict } from "../../core/broker/queues/queues-port.ts";
import { RecordsCursor } from "../../wire/codecs/records-codec.ts";
import type { JobMessage } from "../../wire/generated/messages.ts";
import type { Init } from "../../wire/messages/messages.ts";
import { jobToken, type TokenQueue } from "./job-token.ts";

export function jobsOf(queue: TokenQueue, lease: LeaseDelivery): (Init<JobMessage> & Pick<JobMessage, "token">)[] {
  const { group, cluster } = queue;
  const { partition, leaseId } = lease;
  const cursor = new RecordsCursor(lease.records);
  return lease.offsets.map((offset, at) => {
    cursor.next();
    const expiresMs = lease.expiresMs[at] ?? 0;
    return {
      token: jobToken({ group, partition, leaseId, offset, cluster }),
      partition,
      offset,
      key: cursor.key,
      value: cursor.value,
      headers: cursor.headers(),
      timestampMs: (lease.baseTimestampsMs[at] ?? 0) + cursor.timestampDeltaMs,
      attempt: (lease.earlierAttempts[at] ?? 0) + 1,
      priority: lease.priorities[at],
      jobId: lease.jobIds[at],
      tenant: lease.tenants?.[at],
      wantsResult: lease.wantsResults || undefined,
      alone: lease.alone || undefined,
      expiresInMs: expiresMs === 0 || lease.sentMs === 0 ? undefined : Math.max(0, expiresMs - lease.sentMs),
    };
  });
}

interface JobPlace {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
}

/** Returns the error for a job whose result the verdict refuses. `remedy` says how to keep a lease. */
export function refusalIn(
  { lost, settled, cancelled }: Verdict,
  { topic, partition, offset }: JobPlace,
  remedy: string,
): QuireError | undefined {
  const job = `the job at offset ${offset} of ${topic}/${partition}`;
  const details = { partition, offset };
  if (cancelled.includes(offset))
    return new QuireError("JOB_CANCELLED", `${job} was cancelled; stop it, and settle it with OUTCOME_RELEASE`, {
      details,
    });
  if (settled.includes(offset)) {
    // The state does not tell a repeated result from one whose job was leased again.
    const message =
      `${job} has a result already, or another worker has got it, so this result changes nothing; ` +
      `if the lease has ended, ${remedy}`;
    return new QuireError("LEASE_LOST", message, { details });
  }
  if (!lost.includes(offset)) return undefined;
  return new QuireError("LEASE_LOST", `${job} is not leased with this token, and runs again; ${remedy}`, { details });
}
