import { QuireError } from "../../../base/errors.ts";

/** @param count the number after the change @throws QuireError QUOTA_EXCEEDED */
export function checkAccessLimit(
  owner: string,
  what: string,
  { count, limit }: { readonly count: number; readonly limit: number },
): void {
  if (count <= limit) return;
  throw new QuireError(
    "QUOTA_EXCEEDED",
    `${owner} would have ${count} ${what}; the limit is ${limit}: delete those that are not needed`,
    {
      details: { limit },
    },
  );
}
