import type { Clock } from "../../base/ports.ts";
import { systemClock } from "../../base/system-ports.ts";
import { within } from "./store-use.ts";

export interface Keys {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string;
  readonly expiration?: Date;
}

export interface Credentials {
  /** @throws NoCredentials */
  keys(): Promise<Keys>;
  /** Reports that the service has refused these keys. Returns whether the next call may have others. */
  renew(refused: Keys): boolean;
}

export class NoCredentials extends Error {
  constructor(why: string) {
    super(
      `set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE, or give the machine or pod a role (${why})`,
    );
  }
}

const SEARCH_MS_MAX = 30_000;
const REQUEST_MS_MAX = 5_000;
/** Protects the source of the keys while it fails, or while a policy refuses every request. */
const SEARCH_PERIOD_MS_MIN = 10_000;
/**
 * Keys are replaced this long before they expire. Keys without an expiry are read again at this period, because files
 * change.
 */
const REFRESH_MS = 300_000;

/**
 * Keys in variables come first, even beside AWS_PROFILE. The library reads only the variables of the process, so
 * another `environment` rules it out.
 */
export function credentialsOf(environment: NodeJS.ProcessEnv, region: string, clock: Clock = systemClock): Credentials {
  const {
    AWS_ACCESS_KEY_ID: accessKeyId,
    AWS_SECRET_ACCESS_KEY: secretAccessKey,
    AWS_SESSION_TOKEN: sessionToken,
  } = environment;
  if (accessKeyId && secretAccessKey)
    return {
      keys: async () => ({ accessKeyId, secretAccessKey, ...(sessionToken && { sessionToken }) }),
      renew: () => false,
    };
  // With half a pair, the role of the machine is hardly what the user wants.
  if (accessKeyId || secretAccessKey || environment !== process.env)
    return { keys: () => Promise.reject(new NoCredentials("a variable is missing")), renew: () => false };
  return new RefreshedCredentials(() => searchKeys(region), clock);
}

/** Each search has a new provider, because a provider keeps the keys of a file, and a request that hangs, for ever. */
async function searchKeys(region: string): Promise<Keys> {
  const { defaultProvider } = await import("@aws-sdk/credential-provider-node");
  const requestHandler = { connectionTimeout: REQUEST_MS_MAX, socketTimeout: REQUEST_MS_MAX };
  return await defaultProvider({
    ignoreCache: true,
    maxRetries: 2,
    parentClientConfig: { region },
    clientConfig: { requestHandler },
  })();
}

/** Requests use the old keys during a search, and after its failure, until they expire or are refused. */
export class RefreshedCredentials implements Credentials {
  readonly #find: () => Promise<Keys>;
  readonly #clock: Clock;
  #keys: Keys | undefined;
  #isRefused = false;
  #failure = "";
  #search: Promise<void> | undefined;
  #searchedAtMs = Number.NEGATIVE_INFINITY;

  constructor(find: () => Promise<Keys>, clock: Clock) {
    this.#find = find;
    this.#clock = clock;
  }

  async keys(): Promise<Keys> {
    const expiration = this.#keys?.expiration;
    const leftMs = expiration && expiration.getTime() - this.#clock.wallMs();
    const mustWait = this.#keys === undefined || this.#isRefused || this.#hasExpired;
    const isDue = mustWait || (leftMs === undefined ? this.#ageMs >= REFRESH_MS : leftMs <= REFRESH_MS);
    if (isDue && this.#ageMs >= SEARCH_PERIOD_MS_MIN) this.#search ??= this.#refresh();
    if (mustWait) await this.#search;
    if (this.#keys === undefined || (this.#failure !== "" && this.#hasExpired)) throw new NoCredentials(this.#failure);
    return this.#keys;
  }

  renew(refused: Keys): boolean {
    if (refused !== this.#keys) return true;
    this.#isRefused = this.#ageMs >= SEARCH_PERIOD_MS_MIN;
    return this.#isRefused;
  }

  get #ageMs(): number {
    return this.#clock.monotonicMs() - this.#searchedAtMs;
  }

  get #hasExpired(): boolean {
    return (this.#keys?.expiration?.getTime() ?? Number.POSITIVE_INFINITY) <= this.#clock.wallMs();
  }

  async #refresh(): Promise<void> {
    try {
      this.#keys = await within(this.#clock, SEARCH_MS_MAX, undefined, this.#find);
      this.#failure = "";
    } catch (thrown) {
      this.#failure = (thrown as Error).message || String(thrown);
    }
    this.#searchedAtMs = this.#clock.monotonicMs();
    this.#isRefused = false;
    this.#search = undefined;
  }
}
