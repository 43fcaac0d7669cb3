import { LEASES_PER_TERM } from "../../core/broker/queues/state/lease-id.ts";
import type { ClusterView } from "../../core/cluster/view.ts";
import { refuseField } from "../validate.ts";

/** A queue group, as the tokens of its jobs name it. */
export interface TokenQueue {
  /** The id of the queue group. */
  readonly group: number;
  /**
   * The start of the cluster's id. Every cluster counts its groups and leases from the same numbers, so a token would
   * otherwise fit a job of the cluster that replaces its own. See `tokenQueue` for its absence.
   */
  readonly cluster?: string | undefined;
}

/** What the token of a job from Take or StreamJobs names. */
export interface TokenContent extends TokenQueue {
  readonly partition: number;
  readonly leaseId: number;
  readonly offset: number;
}

const CLUSTER_CHARS = 8;
const TOKEN = /^(\d{1,15})\.(\d{1,4})\.(\d{1,15})\.(\d{1,15})(?:\.([\w-]{1,8}))?$/;

/**
 * Returns the form of new tokens. Workers compare tokens as text, so a worker that holds tokens without a cluster's id
 * keeps that form.
 */
export function tokenQueue(view: ClusterView, group: number, heldTokens: readonly string[] = []): TokenQueue {
  const namesCluster = heldTokens.every((token) => TOKEN.exec(token)?.[5] !== undefined);
  return { group, cluster: namesCluster ? view.clusterId.slice(0, CLUSTER_CHARS) : undefined };
}

export function jobToken({ group, partition, leaseId, offset, cluster }: TokenContent): string {
  const numbers = [group, partition, leaseId, offset].join(".");
  return cluster === undefined ? numbers : `${numbers}.${cluster}`;
}

/** Returns the id of the queue group, or 0 for an invalid token. */
export const queueOfToken = (token: string): number => Number(TOKEN.exec(token)?.[1] ?? 0);

/** @throws QuireError INVALID_FIELD */
export function parseJobToken(token: string, field: string): TokenContent {
  const parts = TOKEN.exec(token);
  const [group, partition = 0, leaseId = 0, offset = 0] = parts?.slice(1, 5).map(Number) ?? [];
  if (!group) refuseField(field, `is ${JSON.stringify(token.slice(0, 100))}`, "use the token of a job from Take");
  return { group, partition, leaseId, offset, cluster: parts?.[5] };
}

/**
 * Like `parseJobToken`, for settling the job. The token of another cluster gets a lease of term 0, which no leader has
 * issued. Its result is then refused like that of any lost lease, and never accepted late.
 */
export function leaseOfToken(token: string, field: string, clusterId: string): TokenContent {
  const content = parseJobToken(token, field);
  const isOwn = content.cluster === undefined || clusterId.startsWith(content.cluster);
  return isOwn ? content : { ...content, leaseId: content.leaseId % LEASES_PER_TERM || 1 };
}
