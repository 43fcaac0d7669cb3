/** The limits of a user are its notes, so they end with it. Each has its own, so that changes need no order. */
import { type NamedLimits, USER_LIMITS } from "./vhost-details.ts";

const keyOf = (name: string): string => `amqp limit ${name}`;

/** A note may come from a cluster file, so it need not be a number. */
export function limitsOfUser(user: { readonly notes?: Readonly<Record<string, string>> } | undefined): NamedLimits {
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
