import { limits } from "../limits.ts";

export const DEAD_LETTER_HEADER = "quire-dead-letter-";

/** Describes a dead letter. Each property becomes a header whose name begins with `DEAD_LETTER_HEADER`. */
export interface DeadLetterOrigin {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  readonly "timestamp-ms": number;
  readonly group: string;
  readonly attempts: number;
  readonly error: string;
  readonly reason?: string;
  readonly "job-id"?: string;
  readonly omitted?: string;
}

/**
 * Returns the headers of a record with those that describe it as a dead letter. If the record is a dead letter already,
 * its former description is dropped.
 */
export function deadLetterHeaders<Header extends { readonly key: string }>(
  headers: readonly Header[],
  origin: DeadLetterOrigin,
): (Header | { readonly key: string; readonly value: Buffer })[] {
  const added = Object.entries(origin).map(([name, value]) => ({
    key: DEAD_LETTER_HEADER + name,
    value: Buffer.from(String(value)),
  }));
  const kept = headers
    .filter(({ key }) => !key.startsWith(DEAD_LETTER_HEADER))
    .slice(0, limits.headersPerRecord - added.length);
  return [...kept, ...added];
}
