/** Computes a user after a command. Each function throws the refusal of its command. */
import { QuireError } from "../../../base/errors.ts";
import { accessLimits } from "../../../base/limits.ts";
import type { CreateToken, SetUser, StoredUser } from "../access-info.ts";
import { checkAccessLimit } from "./access-limit.ts";
import { userNotFound } from "./user-table.ts";

interface Occasion {
  /** The id for a new user and for a new password. */
  readonly nextId: number;
  readonly nowMs: number;
}

type Passwords = Pick<StoredUser, "password" | "formerPassword" | "passwordIdMin">;

export function userAfter(command: SetUser, known: StoredUser | undefined, occasion: Occasion): StoredUser {
  const { user: name, must, ifPasswordIdMin } = command;
  if (ifPasswordIdMin !== undefined && ifPasswordIdMin !== known?.passwordIdMin) {
    throw new QuireError(
      "CONFLICT",
      `user ${name} was deleted or got another password during this call; log in again`,
      { retryAfterMs: 100 },
    );
  }
  if (known === undefined && must === "exist") throw userNotFound(name);
  if (known !== undefined && must === "be-new") {
    throw new QuireError("USER_ALREADY_EXISTS", `user ${name} exists; choose another name, or change that user`, {
      details: { user: name },
    });
  }
  const { password, formerPassword, passwordIdMin } = passwordsAfter(command, known, occasion);
  return {
    id: known?.id ?? occasion.nextId,
    name,
    roles: command.roles ?? known?.roles ?? [],
    password,
    formerPassword,
    passwordIdMin,
    tokens: known?.tokens ?? [],
    ...notesAfter(command, known),
  };
}

function notesAfter({ notes }: SetUser, known: StoredUser | undefined): Pick<StoredUser, "notes"> {
  const kept = Object.entries({ ...known?.notes, ...notes }).filter(
    (note): note is [string, string] => note[1] !== null,
  );
  return kept.length === 0 ? {} : { notes: Object.fromEntries(kept) };
}

function passwordsAfter(command: SetUser, known: Passwords | undefined, { nextId, nowMs }: Occasion): Passwords {
  const { password: given, verifiers, imported, replacesImported, keepOldPasswordMs = 0 } = command;
  const before = known ?? { password: undefined, formerPassword: undefined, passwordIdMin: nextId };
  if (verifiers !== undefined) return withVerifiers(before, verifiers, nextId);
  if (imported !== undefined)
    return { password: { id: nextId, imported }, formerPassword: undefined, passwordIdMin: nextId };
  if (given === undefined) return before;
  const present = before.password;
  if (replacesImported !== undefined) {
    return present?.id === replacesImported && present.imported !== undefined
      ? { ...before, password: { id: present.id, ...given } }
      : before;
  }
  // The present password keeps its id when it is set again. Its streams then continue, and a repeated rotation does not
  // displace the former password.
  const isSame = given?.sha256 === present?.sha256 && present?.isSeparate !== true && present?.imported === undefined;
  const password = isSame
    ? present
    : given === null
      ? undefined
      : { id: nextId, sha256: given.sha256, sha512: given.sha512 };
  if (keepOldPasswordMs === 0) return { password, formerPassword: undefined, passwordIdMin: password?.id ?? nextId };
  if (isSame || present === undefined) return { ...before, password };
  return {
    password,
    formerPassword: { ...present, untilMs: nowMs + keepOldPasswordMs },
    passwordIdMin: before.passwordIdMin,
  };
}

function withVerifiers(before: Passwords, changes: NonNullable<SetUser["verifiers"]>, nextId: number): Passwords {
  const present = before.password;
  // The other verifier of a whole password must not outlive its change, because the old password would still open the
  // account.
  const kept = present?.isSeparate === true || !(changes.sha256 || changes.sha512) ? present : undefined;
  const { sha256 = kept?.sha256, sha512 = kept?.sha512 } = changes;
  if (!sha256 && !sha512) return { password: undefined, formerPassword: undefined, passwordIdMin: nextId };
  // A second mechanism revokes nothing, so the streams of the first continue.
  const onlyAdds = kept !== undefined && (kept.sha256 ?? sha256) === sha256 && (kept.sha512 ?? sha512) === sha512;
  const id = onlyAdds ? kept.id : nextId;
  return {
    password: { id, ...(sha256 && { sha256 }), ...(sha512 && { sha512 }), isSeparate: true },
    formerPassword: undefined,
    passwordIdMin: id,
  };
}

/** Also deletes the user's expired tokens, so that they do not count towards the limit. */
export function withToken(
  user: StoredUser,
  { id, hash, secret, description, lifetimeMs }: CreateToken,
  nowMs: number,
): StoredUser {
  const valid = user.tokens.filter(({ expiresMs }) => expiresMs === 0 || expiresMs > nowMs);
  checkAccessLimit(`user ${user.name}`, "tokens", { count: valid.length + 1, limit: accessLimits.tokensPerUser });
  return {
    ...user,
    tokens: [
      ...valid,
      {
        id,
        hash,
        ...(secret && { secret }),
        description,
        createdMs: nowMs,
        expiresMs: lifetimeMs === 0 ? 0 : nowMs + lifetimeMs,
      },
    ],
  };
}

export function withoutToken(user: StoredUser, id: string): StoredUser {
  const tokens = user.tokens.filter((token) => token.id !== id);
  if (tokens.length < user.tokens.length) return { ...user, tokens };
  throw new QuireError(
    "TOKEN_NOT_FOUND",
    `user ${user.name} has no token ${id}; "quire token list" shows the existing ones`,
    {
      details: { user: user.name, id },
    },
  );
}
