/** Checks long lists of permissions in slices. A policy needs up to three for each of its queues. */

import type { Permission } from "../../../../base/access/access.ts";
import type { Authors } from "../../../../base/access/authors.ts";
import type { Lane } from "../../../../base/scheduler/lane.ts";
import { filterSliced, runSliced, type Sliced } from "../../../../base/scheduler/sliced.ts";
import type { AuthorRights } from "../../../../server/security/author-rights.ts";
import type { SessionCall } from "../../../../server/security/session-call.ts";

const PERMISSIONS_PER_YIELD = 32;

/** Like `call.require`. */
export async function requireInSlices(
  call: Pick<SessionCall, "permissions" | "require">,
  lane: Pick<Lane, "each">,
  needed: readonly Permission[],
): Promise<void> {
  const lacking = () =>
    runSliced(
      lane,
      filterSliced(needed, (each) => call.permissions?.allows(each) === false),
    );
  const first = await lacking();
  if (first.length === 0) return;
  await call.require(first);
  // That call has fetched the newest rules, which may deny other permissions.
  await call.require(await lacking());
}

/** Has the result of `rights.allows`: one author must have all the permissions. */
export function* allowsInSlices(
  rights: Pick<AuthorRights, "allows">,
  authors: Authors,
  needed: readonly Permission[],
): Sliced<boolean> {
  if (authors === undefined || needed.length === 0) return rights.allows(authors, needed);
  for (const author of authors) {
    let at = 0;
    while (at < needed.length && rights.allows([author], needed.slice(at, at + PERMISSIONS_PER_YIELD))) {
      at += PERMISSIONS_PER_YIELD;
      yield;
    }
    if (at >= needed.length) return true;
  }
  return false;
}
