import { QuireError } from "../../base/errors.ts";
import { isBefore, NEWEST_RELEASE, parseRelease, RELEASES, type Release } from "../../base/settings/compatibility.ts";
import { shown } from "../../base/shown.ts";

/** @throws QuireError INVALID_FIELD */
export function releaseFrom(text: string, what: string): Release {
  const release = parseRelease(text);
  if (release !== undefined) return release;
  throw new QuireError("INVALID_FIELD", `${what} is ${shown(text)}; use one of ${RELEASES.join(", ")}`);
}

/** Whether `QUIRE_COMPATIBILITY` asks a command to behave as it did before a release. */
export function behavesAsBefore(release: Release, environment: NodeJS.ProcessEnv = process.env): boolean {
  return isBefore(releaseFrom(environment["QUIRE_COMPATIBILITY"] || NEWEST_RELEASE, "QUIRE_COMPATIBILITY"), release);
}
