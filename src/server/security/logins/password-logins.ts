import { createHmac } from "node:crypto";
import { RecentMap } from "../../../base/algorithms/recent-map.ts";
import { QuireError } from "../../../base/errors.ts";
import { accessLimits } from "../../../base/limits.ts";
import { onAbort } from "../../../base/on-abort.ts";
import type { Clock } from "../../../base/ports.ts";
import { secretBytes } from "../../../base/system-ports.ts";
import type { StoredPassword } from "../../../core/cluster/access-info.ts";
import { FailureCounts } from "./failure-counts.ts";
import { FairQueue } from "./fair-queue.ts";
import { deriveImported } from "./imported-password.ts";
import { keyDerivations } from "./key-derivations.ts";
import type { Login, LoginConnection, PasswordCredentials, ScramCredentials } from "./login.ts";
import { type LoginThrottle, quickQueueOf } from "./login-throttle.ts";
import { isSameSecret } from "./same-secret.ts";
import { deriveVerifier, newParameters, parametersOf, type ScramParameters } from "./scram.ts";
import { sourceOf } from "./source-of.ts";
import { type Identities, passwordLogin, validPasswords } from "./stored-logins.ts";

const PASSWORDS_KEPT = accessLimits.users;
const MISTAKES_KEPT = 10_000;

type Named = Pick<PasswordCredentials, "user">;

/** A check has become suspected while it waited among the quick ones. It must start over among the guesses. */
export class NowSuspected extends Error {}

/** A check that concurrent calls from one source share. */
interface Attempt {
  callers: number;
  readonly verifier: Promise<string | undefined>;
}

/**
 * Checks passwords. A source has one suspected attempt at a time, which first waits for the throttle, and one other. A
 * cache replaces PBKDF2 for correct passwords.
 *
 * An immediate answer from the cache tells a guesser that the password is correct, and a missing one that it is wrong.
 * Only a connection or a source that has logged in as the user before, and has sent few other passwords for this user,
 * therefore gets an answer without an attempt.
 */
export class PasswordLogins {
  readonly #identities: Identities;
  readonly #throttle: LoginThrottle;
  readonly #digestKey = secretBytes(32);
  /** Used for a user without a password, so that the refusal takes the same time. */
  readonly #decoy = newParameters("sha256");
  /** The verifiers of passwords that were correct, by the digest of user and password. */
  readonly #verifiers = new RecentMap<string>(PASSWORDS_KEPT);
  /** The pairs of source and user that have logged in. */
  readonly #pairs = new RecentMap<true>(PASSWORDS_KEPT);
  /** Count the passwords that were not in the cache, by source and user, and by connection and user. */
  readonly #pairMisses: FailureCounts;
  readonly #connectionMisses: FailureCounts;
  /**
   * The failed attempts, with the stored password at their time. A device with an outdated password repeats one for
   * ever, which is no further guess.
   */
  readonly #mistakes = new RecentMap<StoredPassword | "none">(MISTAKES_KEPT);
  readonly #attempts = new Map<string, Attempt>();
  readonly #turns = new FairQueue({ runningMax: 1_000, waitingMax: 2_000, waitingPerSourceMax: 200 });

  constructor(identities: Identities, throttle: LoginThrottle, clock: Clock) {
    this.#identities = identities;
    this.#throttle = throttle;
    this.#pairMisses = new FailureCounts(clock);
    this.#connectionMisses = new FailureCounts(clock);
  }

  /** Returns the login if it needs no attempt. */
  cached(credentials: PasswordCredentials, { address, seen }: LoginConnection): Login | undefined {
    const { user } = credentials;
    const digest = this.#digestOf(credentials);
    const login = this.#loginOf(credentials, this.#verifiers.get(digest));
    if (login !== undefined && seen.has(login.key) && this.#connectionMisses.delayMs(`${address} ${user}`) === 0)
      return login;
    const source = sourceOf(address);
    const pair = `${source} ${user}`;
    const isKnownPair = this.#pairs.get(pair) !== undefined;
    if (login !== undefined) return isKnownPair && this.#pairMisses.delayMs(pair) === 0 ? login : undefined;
    if (this.#identities.access.user(user) === undefined || this.#attempts.has(this.#attemptKey(credentials, source)))
      return undefined;
    this.#connectionMisses.add(`${address} ${user}`);
    if (isKnownPair) this.#pairMisses.add(pair);
    return undefined;
  }

  /**
   * Whether the source has sent this wrong password before. Its attempt still takes a turn, because a quick answer
   * would reveal the mistakes of neighbours.
   */
  isKnownMistake(credentials: PasswordCredentials, source: string): boolean {
    return this.#mistakes.get(this.#attemptKey(credentials, source)) === this.#storedFor(credentials);
  }

  /** Every change replaces the object, whereas a password keeps its id when it gets a second verifier. */
  #storedFor({ user }: PasswordCredentials): StoredPassword | "none" {
    return this.#identities.access.user(user)?.password ?? "none";
  }

  /**
   * Returns undefined for a wrong password or an unknown user, and counts the failure.
   *
   * @throws QuireError THROTTLED, CANCELLED; NowSuspected
   */
  async attempt(credentials: PasswordCredentials, source: string, signal: AbortSignal): Promise<Login | undefined> {
    signal.throwIfAborted();
    const key = this.#attemptKey(credentials, source);
    const attempt: Attempt = this.#attempts.getOrInsertComputed(key, () => ({
      callers: 0,
      verifier: this.#inTurn(
        credentials,
        source,
        () => {
          if (attempt.callers === 0)
            throw new QuireError("CANCELLED", "the call ended before its password was checked");
        },
        (user) => this.#verify(credentials, source, user),
      ).finally(() => this.#attempts.delete(key)),
    }));
    attempt.callers += 1;
    const forget = onAbort(signal, () => {
      attempt.callers -= 1;
    });
    return this.#loginOf(credentials, await attempt.verifier.finally(forget));
  }

  /**
   * Returns the salt and the iterations for a SCRAM login. A name without a password gets made-up ones, which stay the
   * same until the broker stops.
   */
  scramParameters(user: string, hash: ScramParameters["hash"]): ScramParameters {
    const madeUp = createHmac("sha256", this.#digestKey).update(`salt ${hash} ${user}`).digest();
    const verifier = validPasswords(this.#identities, user)[0]?.[hash];
    return verifier ? parametersOf(verifier) : newParameters(hash, madeUp);
  }

  /** Like `cached`, for a SCRAM proof. Without it, a guesser anywhere would make each connection of the user wait. */
  provenAtOnce(credentials: ScramCredentials, { address }: LoginConnection): Login | undefined {
    const pair = `${sourceOf(address)} ${credentials.user}`;
    if (this.#pairs.get(pair) === undefined || this.#pairMisses.delayMs(pair) > 0) return undefined;
    const login = this.#provenLogin(credentials);
    if (login === undefined) this.#pairMisses.add(pair);
    return login;
  }

  /**
   * Like `attempt`, for a SCRAM proof. It is cheap to check, but it is a guess like any other, and takes the same
   * turns.
   */
  prove(credentials: ScramCredentials, source: string, signal: AbortSignal): Promise<Login | undefined> {
    const throwIfCancelled = (): void => signal.throwIfAborted();
    return this.#inTurn(credentials, source, throwIfCancelled, async (user) => {
      const login = this.#provenLogin(credentials);
      if (login === undefined) this.#throttle.failed(source, user);
      else this.#admitted(credentials, source);
      return login;
    });
  }

  /** Whether a check for this user would wait among the guesses of the source. */
  isSuspected(credentials: Named, source: string): boolean {
    return this.#throttle.suspects(source, this.#userKey(credentials));
  }

  /** Suspicion is checked again in the quick turn, because a guesser can send many passwords before the first fails. */
  async #inTurn<Result>(
    credentials: Named,
    source: string,
    throwIfCancelled: () => void,
    check: (user: string) => Promise<Result>,
  ): Promise<Result> {
    const user = this.#userKey(credentials);
    if (!this.#throttle.suspects(source, user)) {
      return await this.#turns.run(quickQueueOf(source), async () => {
        throwIfCancelled();
        if (this.#throttle.suspects(source, user)) throw new NowSuspected();
        return await check(user);
      });
    }
    return await this.#turns.run(source, async () => {
      throwIfCancelled();
      await this.#throttle.delay(source, user);
      return await check(user);
    });
  }

  /** The digest has a fixed size, and hides a password that was typed in place of the name. */
  #userKey({ user }: Named): string {
    return this.#digestOf({ user, password: "" });
  }

  #admitted({ user }: Named, source: string): void {
    const pair = `${source} ${user}`;
    if (this.#pairs.get(pair) === undefined) this.#throttle.admitted(source);
    this.#pairs.set(pair, true);
  }

  /**
   * A call does not share an attempt that began before the user's password changed, because that attempt may have used
   * the old salt.
   */
  #attemptKey(credentials: PasswordCredentials, source: string): string {
    return `${source} ${this.#digestOf(credentials)} ${this.#identities.access.user(credentials.user)?.password?.id}`;
  }

  async #verify(credentials: PasswordCredentials, source: string, user: string): Promise<string | undefined> {
    const key = this.#attemptKey(credentials, source);
    const stored = this.#storedFor(credentials);
    if (this.#mistakes.get(key) === stored) return undefined;
    const digest = this.#digestOf(credentials);
    const known = this.#verifiers.get(digest);
    const verifier =
      this.#loginOf(credentials, known) === undefined
        ? await keyDerivations.run(source, () => this.#derive(credentials))
        : known;
    if (verifier === undefined) {
      this.#throttle.failed(source, user);
      this.#mistakes.set(key, stored);
      return undefined;
    }
    this.#verifiers.set(digest, verifier);
    this.#admitted(credentials, source);
    return verifier;
  }

  /**
   * Returns the verifier of a correct password. The two passwords of a rotation usually have the same salt, and then
   * need one derivation.
   */
  async #derive(credentials: PasswordCredentials): Promise<string | undefined> {
    const valid = validPasswords(this.#identities, credentials.user);
    const imported = valid.flatMap((password) => password.imported ?? []);
    for (const each of imported) {
      const verifier = await deriveImported(credentials.password, each);
      if (this.#loginOf(credentials, verifier) !== undefined) return verifier;
    }
    const stored = valid
      .flatMap(({ sha256, sha512, isSeparate }) => (isSeparate ? [sha256, sha512] : [sha256]))
      .flatMap((verifier) => (verifier === undefined ? [] : parametersOf(verifier)));
    const bySalt = new Map(
      (stored.length + imported.length === 0 ? [this.#decoy] : stored).map((parameters) => [
        JSON.stringify(parameters),
        parameters,
      ]),
    );
    for (const parameters of bySalt.values()) {
      const verifier = await deriveVerifier(credentials.password, parameters);
      if (this.#loginOf(credentials, verifier) !== undefined) return verifier;
    }
    return undefined;
  }

  #provenLogin({ user, hash, proves }: ScramCredentials): Login | undefined {
    return passwordLogin(this.#identities, user, (password) => password[hash] !== undefined && proves(password[hash]));
  }

  #loginOf({ user }: PasswordCredentials, verifier: string | undefined): Login | undefined {
    if (verifier === undefined) return undefined;
    return passwordLogin(this.#identities, user, ({ sha256 = "", sha512 = "", imported }) =>
      imported === undefined
        ? isSameSecret(sha256, verifier) || isSameSecret(sha512, verifier)
        : isSameSecret(imported, verifier),
    );
  }

  /** The digest has a secret key, so the time of a lookup says nothing about a password. */
  #digestOf({ user, password }: Omit<PasswordCredentials, "kind">): string {
    return createHmac("sha256", this.#digestKey).update(`${user.length} ${user}${password}`).digest("base64");
  }
}
