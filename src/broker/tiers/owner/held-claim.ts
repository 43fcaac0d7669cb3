import { QuireError } from "../../../base/errors.js";
import type { StoreClaim } from "../tiers-port.js";
import { RetriedTask } from "../upload/retried-task.js";
import { claimKey, DISPUTED, LEASE_MS, listClaims, type OwnerServices, refusalOf, type Standing, standingOf } from "./claims.js";

interface Check {
  readonly standing: Standing;
  readonly token: string | undefined;
  readonly askedMs: number;
}

/** The cluster's claim as one broker sees it. It asks the store only on demand, and never the controller. */
export class HeldClaim implements StoreClaim {
  readonly #services: OwnerServices;
  readonly #firstCheck: RetriedTask;
  #last: Check | undefined;
  #checking: Promise<Check> | undefined;
  #unclaimedSinceMs: number | undefined;
  #isRightStore = false;

  constructor(services: OwnerServices) {
    this.#services = services;
    this.#firstCheck = new RetriedTask(services.clock, ({ message: why }) => services.logger.warn({ why }, "this broker keeps its uploaded segments"));
  }

  isRightStore(): boolean {
    if (!this.#isRightStore) void this.#firstCheck.run(async () => void (await this.generation()));
    return this.#isRightStore;
  }

  async generation(): Promise<number> {
    const standing = await this.standing();
    if (standing.kind === "owner") return standing.generation;
    const nowMs = this.#services.clock.monotonicMs();
    this.#unclaimedSinceMs ??= nowMs;
    // The first upload of a cluster always waits a moment for the controller, which is not worth a report.
    const isExpected = standing.kind === "unclaimed" && nowMs < this.#unclaimedSinceMs + LEASE_MS;
    throw new QuireError(isExpected ? "CANCELLED" : "STORE_UNAVAILABLE", refusalOf(standing));
  }

  async dispute(generation: number): Promise<string> {
    const advice = refusalOf({ kind: "foreign", clusterId: DISPUTED });
    await this.#services.store.put(claimKey({ generation: generation + 1, clusterId: DISPUTED, token: "0" }), Buffer.from(`${advice}\n`));
    this.#last = undefined;
    return advice;
  }

  /** @throws QuireError STORE_UNAVAILABLE if the store lacks the cluster's claim */
  async checkPlace(): Promise<void> {
    const standing = await this.standing();
    if (standing.kind === "elsewhere") throw new QuireError("STORE_UNAVAILABLE", refusalOf(standing));
  }

  /** @throws QuireError STORE_UNAVAILABLE */
  async standing(): Promise<Standing> {
    const { clock, metadata } = this.#services;
    const isRecent = ({ askedMs }: Check): boolean => clock.monotonicMs() < askedMs + LEASE_MS;
    if (this.#last !== undefined && this.#last.token === metadata.notes().claim?.token && isRecent(this.#last)) return this.#last.standing;
    this.#checking ??= this.#check().finally(() => {
      this.#checking = undefined;
    });
    const check = await this.#checking;
    if (isRecent(check)) return check.standing;
    throw new QuireError("STORE_UNAVAILABLE", `the store took more than ${LEASE_MS} ms to list its claims; check the store and the network`);
  }

  async #check(): Promise<Check> {
    const { clock, metadata, store } = this.#services;
    const [{ claim }, askedMs] = [metadata.notes(), clock.monotonicMs()];
    const standing = standingOf(await listClaims(store), claim, this.#services);
    this.#isRightStore = standing.kind === "owner";
    this.#last = { standing, token: claim?.token, askedMs };
    return this.#last;
  }
}
