import type { IncomingMessage } from "node:http";
import { allows } from "../../../base/access/access.ts";
import { type Caller, QuireError } from "../../../client/index.ts";
import type { ConsoleSecurity } from "../../console-security.ts";
import { HttpError } from "../api-error.ts";
import type { SharedClient } from "../shared-client.ts";
import { addressOf, maySendSecrets, NEEDS_HTTPS } from "./browser-connection.ts";
import { credentialsOfHeader, digestOf } from "./credentials.ts";
import { callerOf, isRefusal, LoginCheck, type LoginCheckOptions } from "./login-check.ts";

const SCRAPERS_MAX = 16;
const CLIENT_IDLE_MS = 600_000;
/** The cluster is asked again about a known scraper after this time. */
const RECHECK_MS = 1_000;
/** A scrape waits this long for that answer. deploy/prometheus.yml allows one second for the whole scrape. */
const RECHECK_WAIT_MS = 250;
/** While the cluster does not answer, its last answer counts for this long. */
const TRUST_MS = 24 * 3_600_000;

interface Scraper {
  readonly client: SharedClient;
  confirmedMs: number;
  recheck: Promise<void> | undefined;
}

export interface ScrapersOptions extends Pick<LoginCheckOptions, "connect" | "clock" | "logger"> {
  readonly security: ConsoleSecurity;
}

/**
 * Decides who may read `/metrics`. A known scraper keeps its access while the cluster does not answer, because the
 * metrics are needed most then.
 */
export class Scrapers {
  readonly #options: ScrapersOptions;
  readonly #logins: LoginCheck;
  /** The keys are digests of the header `Authorization`. The scraper that came last is last. */
  readonly #known = new Map<string, Scraper>();
  #isClosed = false;

  constructor(options: ScrapersOptions) {
    this.#options = options;
    this.#logins = new LoginCheck({ ...options, idleMs: CLIENT_IDLE_MS, admit: checkRights });
  }

  /**
   * Resolves if the request has the credentials of a user who may describe the cluster.
   *
   * @throws HttpError, QuireError
   */
  async admit(request: IncomingMessage): Promise<void> {
    if (!maySendSecrets(request, this.#options.security)) throw new HttpError(403, NEEDS_HTTPS);
    const header = request.headers.authorization ?? "";
    const credentials = credentialsOfHeader(header);
    if (credentials === undefined) {
      throw new HttpError(
        401,
        "/metrics needs the header Authorization (Basic or Bearer) of a user who may describe the cluster, " +
          "or the setting http.openMetrics",
      );
    }
    const key = digestOf(header);
    const known = this.#known.get(key);
    if (known !== undefined && this.#ageMs(known) < TRUST_MS) return await this.#readmit(key, known);
    const { client } = await this.#logins.check({ credentials, address: addressOf(request) });
    if (this.#isClosed) await client.close();
    else this.#keep(key, { client, confirmedMs: this.#options.clock.monotonicMs(), recheck: undefined });
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all([...this.#known.keys()].map((key) => this.#forget(key)));
  }

  #ageMs({ confirmedMs }: Scraper): number {
    return this.#options.clock.monotonicMs() - confirmedMs;
  }

  async #readmit(key: string, scraper: Scraper): Promise<void> {
    this.#keep(key, scraper);
    if (this.#ageMs(scraper) < RECHECK_MS) return;
    scraper.recheck ??= this.#recheck(key, scraper);
    const { recheck } = scraper;
    await new Promise<void>((resolve, reject) => {
      const timer = this.#options.clock.after(RECHECK_WAIT_MS, resolve);
      void recheck.then(resolve, reject).finally(() => timer.cancel());
    });
  }

  /** Rejects only if the cluster has answered against the scraper, which is then forgotten. */
  async #recheck(key: string, scraper: Scraper): Promise<void> {
    try {
      const caller = await scraper.client.use(callerOf);
      checkRights(caller);
      // A broker with `auth.mode` off confirms nothing.
      if (caller.user !== "") scraper.confirmedMs = this.#options.clock.monotonicMs();
    } catch (thrown) {
      if (thrown instanceof QuireError && !isRefusal(thrown) && thrown.reason !== "PERMISSION_DENIED") return;
      if (this.#known.get(key) === scraper) await this.#forget(key);
      throw thrown;
    } finally {
      scraper.recheck = undefined;
    }
  }

  #keep(key: string, scraper: Scraper): void {
    if (this.#known.get(key) === scraper) this.#known.delete(key);
    else void this.#forget(key);
    this.#known.set(key, scraper);
    const [oldest] = this.#known.keys();
    if (this.#known.size > SCRAPERS_MAX && oldest !== undefined) void this.#forget(oldest);
  }

  async #forget(key: string): Promise<void> {
    const scraper = this.#known.get(key);
    this.#known.delete(key);
    await scraper?.client.close();
  }
}

function checkRights({ user, unrestricted, rules }: Caller): void {
  if (unrestricted || allows(rules, { operation: "describe", resource: "cluster", name: "" })) return;
  throw new QuireError(
    "PERMISSION_DENIED",
    `${user} may not describe the cluster, which /metrics needs; add a rule that allows it`,
  );
}
