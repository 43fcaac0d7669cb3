/** The limits of a user are its notes, so they end with it. Each has its own, so that changes need no order. */
import type { StoredUser } from "../../../core/cluster/access-info.js";
import { type NamedLimits, USER_LIMITS } from "../model/vhost-details.js";

const keyOf = (name: string): string => `amqp limit ${name}`;

/** A note may come from a cluster file, so it need not be a number. */
export function limitsOfUser(user: Pick<StoredUser, "notes"> | undefined): NamedLimits {
  const notes = user?.notes;
  if (notes === undefined) return {};
  const given = USER_LIMITS.filter((name) => /^\d{1,16}$/.test(notes[keyOf(name)] ?? ""));
  return Object.fromEntries(given.map((name) => [name, Number(notes[keyOf(name)])]));
}

/** Returns the change of the notes that sets or removes these limits. */
export const limitNotes = (limits: NamedLimits): Record<string, string | null> =>
  Object.fromEntries(
    USER_LIMITS.flatMap((name) => {
      const limit = limits[name];
      return limit === undefined ? [] : [[keyOf(name), limit < 0 ? null : String(limit)]];
    }),
  );
