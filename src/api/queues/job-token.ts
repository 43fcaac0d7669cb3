import { refuseField } from "../validate.js";

/** What the token of a job from Take or StreamJobs names. `group` is the id of the queue group. */
export interface TokenContent {
  readonly group: number;
  readonly partition: number;
  readonly leaseId: number;
  readonly offset: number;
}

const TOKEN = /^(\d{1,15})\.(\d{1,4})\.(\d{1,15})\.(\d{1,15})$/;

export const jobToken = ({ group, partition, leaseId, offset }: TokenContent): string =>
  [group, partition, leaseId, offset].join(".");

/** Returns the id of the queue group, or 0 for an invalid token. */
export const queueOfToken = (token: string): number => Number(TOKEN.exec(token)?.[1] ?? 0);

/** @throws QuireError INVALID_FIELD */
export function parseJobToken(token: string, field: string): TokenContent {
  const [group, partition = 0, leaseId = 0, offset = 0] = TOKEN.exec(token)?.slice(1).map(Number) ?? [];
  if (!group) refuseField(field, `is ${JSON.stringify(token.slice(0, 100))}`, "use the token of a job from Take");
  return { group, partition, leaseId, offset };
}
