/** Chooses and writes what the replicated state keeps about tenants. */
import { QuireError } from "../../../../base/errors.ts";
import { queueLimits } from "../../../../base/limits.ts";
import { hasTenantLimits } from "../../../../base/queues/queue-settings.ts";
import { tenantLimitsOf } from "../../../../base/queues/tenant-limits.ts";
import type { DispatcherGroup } from "../dispatch/dispatcher-group.ts";
import type { LedQueuePartition } from "../leader/led-partition.ts";
import { type QueueServices, timeUnknown } from "../queue-services.ts";
import type { Settlement, Verdict } from "../queues-port.ts";
import type { GroupState } from "../state/group-state.ts";
import { BURST_MS, intervalOf } from "./tenant-rates.ts";

interface LedGroup {
  readonly partition: LedQueuePartition;
  readonly group: DispatcherGroup;
  readonly state: GroupState;
}

type Answer = (outcome: Verdict | Error) => void;

export const tenantTime = ({ nowMs, clock }: QueueServices): number => nowMs() || clock.wallMs();

/** Returns `GrantStep.tenantStartMs`. A faster rate needs no memory, because it allows such a burst anyway. */
export const rememberedStart = ({ group, partition }: LedGroup): number | undefined =>
  intervalOf(tenantLimitsOf(group.info.settings)) > BURST_MS ? tenantTime(partition.services) : undefined;

/**
 * Writes the pause of a settlement, and calls `settle` for the rest of it. The pause comes first, so that no job gets
 * the permit which the result frees. The answer waits for both.
 */
export function settleWithPause(
  led: LedGroup,
  { pauseTenantMs = 0, ...rest }: Settlement,
  done: Answer,
  settle: (rest: Settlement, done: Answer) => void,
): void {
  const { partition, group, state } = led;
  const lease = state.leases.get(rest.leaseId);
  const isLimited = hasTenantLimits(group.info.settings);
  const held = rest.offsets.map((offset) => lease?.find(offset) ?? -1).filter((position) => position >= 0);
  const tenants = rest.tenant ? [rest.tenant] : [...new Set(held.map((position) => lease?.tenantAt(position) ?? 0))];
  if (!rest.tenant && (!isLimited || tenants.includes(0)))
    return settle(rest, (outcome) => done(outcome instanceof Error ? outcome : noLimits(group)));
  // The removal of the limits has ended all pauses. The verdict tells a worker that has lost its jobs.
  if (!isLimited || tenants.length === 0) return settle(rest, done);
  const nowMs = partition.services.nowMs();
  if (nowMs === 0) return done(timeUnknown());
  if (state.useTenants().size >= queueLimits.tenantsPerPartition + queueLimits.leasedPerPartition)
    return done(tooManyPauses(partition));
  const written = partition.writer.write({
    kind: "pause-tenants",
    group: group.info.id,
    tenants,
    untilMs: nowMs + pauseTenantMs,
  });
  const failure = written.then(
    () => undefined,
    (error: Error) => error,
  );
  settle(rest, (outcome) => void failure.then((error) => done(error ?? outcome)));
}

/**
 * Returns the error for a pause in a group without tenant limits. If pauses needed no limits, every group would pay for
 * tenants in its leases and at the controller.
 */
function noLimits({ info }: DispatcherGroup): QuireError {
  const description =
    `needs a job that queue group ${info.name} has leased under tenant limits; ` +
    "the result counts, but nothing is paused; set tenant_concurrency_max or tenant_rate_max";
  return new QuireError("INVALID_FIELD", `pause_tenant_ms ${description}`, {
    fields: [{ field: "pause_tenant_ms", description }],
  });
}

function tooManyPauses({ topic, partition }: LedQueuePartition): QuireError {
  const limit = queueLimits.tenantsPerPartition;
  const message =
    `${topic}/${partition} is far beyond its limit of ${limit} paused tenants; ` +
    "wait until some pauses end, or add partitions";
  return new QuireError("QUOTA_EXCEEDED", message, { details: { limit }, retryAfterMs: 1_000 });
}
