import { QuireError } from "../../../../base/errors.ts";
import { MOVED_ADVICE, StoreFull } from "../../../../base/store-failures.ts";
import type { FolderPlace, StoreClaim } from "../tiers-port.ts";
import { RetriedTask } from "../upload/retried-task.ts";
import {
  endClaim,
  LEASE_MS,
  listClaims,
  movedKey,
  type OwnerServices,
  refusalOf,
  type Standing,
  standingOf,
} from "./claims.ts";
import { RollCall } from "./roll-call.ts";

interface Check {
  readonly standing: Standing;
  readonly token: string | undefined;
  readonly askedMs: number;
}

/** The cluster's claim as one broker sees it. It lists the claims only on demand, and never asks the controller. */
export class HeldClaim implements StoreClaim {
  readonly #services: OwnerServices;
  readonly #firstCheck: RetriedTask;
  readonly #rollCall: RollCall;
  readonly #marking: RetriedTask;
  /** The claim that the cluster had when this process began. No copy of the data folders can have a later one. */
  #first: { readonly token: string | undefined } | undefined;
  #isAlone = false;
  /** The move of this broker's data folder, until the store has its mark. */
  #unmarked: FolderPlace | undefined;
  #calling: Promise<void> | undefined;
  #last: Check | undefined;
  #checking: Promise<Check> | undefined;
  #unclaimedSinceMs: number | undefined;
  #isRightStore = false;

  constructor(services: OwnerServices) {
    this.#services = services;
    this.#rollCall = new RollCall(services);
    this.#marking = new RetriedTask(services.clock, ({ message: why }) =>
      services.logger.warn({ why }, "could not tell the store of a moved data folder"),
    );
    this.#firstCheck = new RetriedTask(services.clock, ({ message: why }) =>
      services.logger.warn({ why }, "this broker keeps its uploaded segments"),
    );
  }

  /** Call this from the moment at which the view is ready. */
  tick(): void {
    const { claim } = this.#services.metadata.notes();
    if (this.#first === undefined) {
      const { place } = this.#services;
      this.#first = { token: claim?.token };
      this.#unmarked = place?.hasMoved ? place : undefined;
    }
    if (this.#unmarked !== undefined) void this.#marking.run(() => this.#markMove());
    if (claim?.clusterId === this.#services.view.clusterId) this.#rollCall.listen();
  }

  async checkAlone(): Promise<void> {
    await this.#checkUnmoved();
    if (this.#isAlone || this.#inheritedToken === undefined) return;
    this.#calling ??= this.#callRoll().finally(() => {
      this.#calling = undefined;
    });
    await this.#calling;
    await this.#checkUnmoved();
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
    const advice = await endClaim(this.#services.store, generation);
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
    if (this.#last !== undefined && this.#last.token === metadata.notes().claim?.token && isRecent(this.#last))
      return this.#last.standing;
    this.#checking ??= this.#check().finally(() => {
      this.#checking = undefined;
    });
    const check = await this.#checking;
    if (isRecent(check)) return check.standing;
    throw new QuireError(
      "STORE_UNAVAILABLE",
      `the store took more than ${LEASE_MS} ms to list its claims; check the store and the network`,
    );
  }

  /** The token of the noted claim, if it is older than this process. */
  get #inheritedToken(): string | undefined {
    const token = this.#services.metadata.notes().claim?.token;
    return token === this.#first?.token ? token : undefined;
  }

  /** The broker's own move counts without its mark, for which a full store has no room. */
  async #checkUnmoved(): Promise<void> {
    const standing = await this.standing();
    if (standing.kind !== "owner") return;
    const isOwnMove = this.#services.place?.hasMoved === true && this.#inheritedToken !== undefined;
    if (isOwnMove || standing.hasMoved) throw new QuireError("STORE_UNAVAILABLE", MOVED_ADVICE);
  }

  /** The mark also stops the brokers that have not moved: those with new disks, and those of the other copy. */
  async #markMove(): Promise<void> {
    const { store, logger } = this.#services;
    const token = this.#inheritedToken;
    if (token !== undefined) {
      await this.generation();
      await store.put(movedKey(token), Buffer.from(`${MOVED_ADVICE}\n`));
      logger.warn({}, MOVED_ADVICE);
    }
    // After a failure of the disk, the next start only writes the mark again.
    await this.#unmarked
      ?.settle()
      .catch((error: unknown) => logger.warn({ error }, "could not note the place of the data folder"));
    this.#unmarked = undefined;
  }

  async #callRoll(): Promise<void> {
    const generation = await this.generation();
    // A store without room for the call would otherwise stay full for ever.
    const hasCopy = await this.#rollCall
      .findsCopy()
      .catch((thrown: unknown) => (thrown instanceof StoreFull ? undefined : Promise.reject(thrown)));
    if (hasCopy === false) this.#isAlone = true;
    if (hasCopy !== true) return;
    this.#services.logger.error(
      {},
      "another running broker has this cluster id, node id and store; data folders were copied",
    );
    throw new QuireError("STORE_UNAVAILABLE", await this.dispute(generation));
  }

  async #check(): Promise<Check> {
    const { clock, metadata, store } = this.#services;
    const { claim } = metadata.notes();
    const askedMs = clock.monotonicMs();
    const standing = standingOf(await listClaims(store), claim, this.#services);
    this.#isRightStore = standing.kind === "owner";
    this.#last = { standing, token: claim?.token, askedMs };
    return this.#last;
  }
}
