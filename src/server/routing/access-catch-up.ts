import { type CallContext, countdown } from "../../base/call-context.ts";
import type { Clock } from "../../base/ports.ts";
import type { AccessAdmin } from "../../core/cluster/access-info.ts";
import type { ClusterView } from "../../core/cluster/view.ts";
import { awaitView } from "./await-view.ts";
import type { Forwarder } from "./forwarder.ts";

export interface AccessCatchUpOptions {
  readonly view: ClusterView;
  readonly clock: Clock;
  readonly accessAdmin: AccessAdmin;
  readonly forwarder: Forwarder;
}

/** The maximum time for the answer of the controller and for the missing changes together. */
const CATCH_UP_MS_MAX = 2_000;

/**
 * Brings this broker's users, rules and quotas up to date, for example before a login is refused. Callers share their
 * requests to the controller, so a broker has at most one in progress, however many logins fail.
 */
export class AccessCatchUp {
  readonly #options: AccessCatchUpOptions;
  #running: Promise<unknown> = Promise.resolve();
  #next: Promise<boolean> | undefined;

  constructor(options: AccessCatchUpOptions) {
    this.#options = options;
  }

  /**
   * Resolves with true when the view has every change that was acknowledged before the call, and with false if the
   * controller does not confirm this in time.
   */
  run(): Promise<boolean> {
    // A request that is already in progress may miss a change that was acknowledged after it began.
    this.#next ??= this.#running.then(() => {
      this.#next = undefined;
      const outcome = this.#catchUp();
      this.#running = outcome;
      return outcome;
    });
    return this.#next;
  }

  async #catchUp(): Promise<boolean> {
    const { view, clock, accessAdmin, forwarder } = this.#options;
    const { signal } = new AbortController();
    const context: CallContext = {
      caller: { principal: undefined, address: "" },
      forwarded: false,
      signal,
      remainingMs: countdown(clock, CATCH_UP_MS_MAX),
    };
    const newest = await forwarder
      .run(context, {
        to: "controller",
        writes: false,
        local: () => accessAdmin.newestAccessVersion(),
        remote: (broker) => broker.newestAccessVersion(),
      })
      .catch(() => undefined);
    if (newest === undefined) return false;
    const isCurrent = (): boolean => view.access.version >= newest;
    if (!isCurrent()) await awaitView(this.#options, context.remainingMs(), signal, isCurrent);
    return isCurrent();
  }
}
