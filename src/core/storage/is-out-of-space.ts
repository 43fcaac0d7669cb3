/** LevelDB reports a full disk only in the text of its errors. */
const FULL = /\b(?:ENOSPC|EDQUOT)\b|No space left on device|Disk quota exceeded/i;

export const reportsFullDisk = ({ code, message }: NodeJS.ErrnoException): boolean => FULL.test(`${code} ${message}`);

/** Whether an error or one of its causes reports a full disk or an exhausted quota. */
export const isOutOfSpace = (error: unknown): boolean =>
  error instanceof Error && (reportsFullDisk(error) || isOutOfSpace(error.cause));
