import { refuseField } from "../fields.ts";

/** The state of a search that can be continued. */
export interface ResumePoint {
  readonly isBackward: boolean;
  /** Records with earlier timestamps are skipped. */
  readonly sinceMs: number;
  /** The position in each partition, by partition number. Undefined for partitions that are done. */
  readonly positions: readonly (number | undefined)[];
}

const TOKEN = /^([bf])([0-9a-z]{1,11})((?:\.[0-9a-z]{0,11})+)$/;

/** Writes numbers with base 36, because a topic can have 10,000 partitions and the token is part of an address. */
export const resumeToken = ({ isBackward, sinceMs, positions }: ResumePoint): string =>
  `${isBackward ? "b" : "f"}${sinceMs.toString(36)}${positions.map((at) => `.${at?.toString(36) ?? ""}`).join("")}`;

/** @throws QuireError INVALID_FIELD */
export function parseResumeToken(token: string): ResumePoint {
  const [, direction, sinceMs, positions] = TOKEN.exec(token) ?? [];
  if (sinceMs === undefined || positions === undefined)
    return refuseField("resume", token, "use the `resume` of the last line of a search");
  const numbers = positions.slice(1).split(".");
  const parsed = numbers.map((text) => (text === "" ? undefined : Number.parseInt(text, 36)));
  if (parsed.some((at) => at !== undefined && !Number.isSafeInteger(at)))
    refuseField("resume", token, "use the `resume` of the last line of a search");
  return { isBackward: direction === "b", sinceMs: Number.parseInt(sinceMs, 36), positions: parsed };
}
