/** Checks of the messages of a StreamJobs stream. */

import { queueLimits, relayedWorkLimits } from "../../base/limits.ts";
import { type EncodedResults, resultBytesOf, resultLimits } from "../../base/queues/job-results.ts";
import type { LeasedOffsets, Settlement } from "../../core/broker/queues/queues-port.ts";
import type { JobResultMessage } from "../../wire/generated/messages.ts";
import { count, refuseField } from "../validate.ts";
import { leaseOfToken, type TokenContent } from "./job-token.ts";
import { resultFields } from "./queue-fields.ts";

/** The results of a message with the same lease and outcome. `tokens` has one item for each offset. */
export interface TokenSettlement extends Settlement {
  readonly offsets: number[];
  readonly tokens: string[];
  readonly results?: (string | null)[];
}

/** The queue group of a stream. */
export interface StreamQueue {
  readonly queueId: number;
  readonly clusterId: string;
}

/** Joins neighbouring results, because each settlement becomes a step in the log. @throws QuireError INVALID_FIELD */
export function parseResults(results: readonly JobResultMessage[], queue: StreamQueue): TokenSettlement[] {
  count(results, "results", 0, queueLimits.jobsAtOnce);
  const settlements: TokenSettlement[] = [];
  const lastByPartition = new Map<number, TokenSettlement>();
  for (const [at, result] of results.entries()) {
    const { partition, leaseId, offset } = ownToken(result.token, `results[${at}].token`, queue);
    const {
      outcome,
      error,
      delayMs,
      progress,
      results: returned,
      stack,
      pauseTenantMs,
    } = resultFields(result, `results[${at}]`);
    const last = lastByPartition.get(partition);
    const isSame =
      last?.leaseId === leaseId &&
      last.outcome === outcome &&
      last.error === error &&
      last.delayMs === delayMs &&
      last.progress === progress;
    // A job that occurs twice gets a verdict of its own each time.
    if (
      isSame &&
      last.pauseTenantMs === pauseTenantMs &&
      stack === undefined &&
      hasRoom(last, returned) &&
      offset > (last.offsets.at(-1) as number)
    ) {
      last.offsets.push(offset);
      last.tokens.push(result.token);
      last.results?.push(returned?.[0] ?? null);
    } else {
      const reported = {
        ...(returned && { results: [...returned] }),
        ...(stack && { stack }),
        ...(pauseTenantMs && { pauseTenantMs }),
      };
      const settlement = {
        ...reported,
        partition,
        leaseId,
        offsets: [offset],
        tokens: [result.token],
        outcome,
        error,
        delayMs,
        progress,
      };
      lastByPartition.set(partition, settlement);
      settlements.push(settlement);
    }
  }
  return settlements;
}

function hasRoom(settlement: TokenSettlement, results: EncodedResults | undefined): boolean {
  if (results === undefined) return settlement.stack === undefined;
  return (
    settlement.results !== undefined &&
    resultBytesOf(settlement) + resultBytesOf({ results }) <= resultLimits.settlementBytes
  );
}

/** @throws QuireError INVALID_FIELD */
export function parseHeldTokens(tokens: readonly string[], queue: StreamQueue): LeasedOffsets[] {
  count(tokens, "open.held_tokens", 0, relayedWorkLimits.jobsPerWorker);
  const leases = new Map<string, LeasedOffsets & { readonly offsets: number[] }>();
  for (const [at, token] of tokens.entries()) {
    const { partition, leaseId, offset } = ownToken(token, `open.held_tokens[${at}]`, queue);
    const lease = leases.get(`${partition} ${leaseId}`) ?? { partition, leaseId, offsets: [] };
    leases.set(`${partition} ${leaseId}`, lease);
    if (!lease.offsets.includes(offset)) lease.offsets.push(offset);
    count(lease.offsets, "open.held_tokens of one lease", 1, queueLimits.jobsAtOnce);
  }
  return [...leases.values()].sort((a, b) => a.leaseId - b.leaseId);
}

function ownToken(token: string, field: string, { queueId, clusterId }: StreamQueue): TokenContent {
  const content = leaseOfToken(token, field, clusterId);
  if (content.group !== queueId || content.leaseId === 0)
    refuseField(field, `is ${JSON.stringify(token)}`, "use the token of a job of this queue group");
  return content;
}
