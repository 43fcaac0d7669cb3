import { Slots, withSlot } from "../../../../base/algorithms/slots.ts";
import { QuireError } from "../../../../base/errors.ts";
import type { Claim } from "../../../../base/topics/stored-topics.ts";
import { delay } from "../../../../base/waiting.ts";
import { namesIn } from "../objects/list-names.ts";
import { DELETED_FOLDER, parseName } from "../objects/object-names.ts";
import { claimKey, endClaim, LEASE_MS, listClaims, type OwnerServices, refusalOf, standingOf } from "./claims.ts";
import { refuseOutdatedTopics } from "./outdated-topics.ts";

/** The lease of the former owner, and time for its last requests. */
const SETTLE_MS = 1.5 * LEASE_MS;
const BACK_OFF_MS_MAX = 3_000;
const CONTENT = Buffer.from("The name of this object says which Quire cluster may write here. Do not delete it.\n");

/** Claims the store while this broker is the controller. README.md has the rules. */
export class Claimant {
  readonly #services: OwnerServices;
  readonly #turn = new Slots(1);
  /** A claim that may be in the store, and was never proposed to the metadata. */
  #unproposed: Claim | undefined;
  #seen: { readonly generation: number; readonly sinceMs: number } | undefined;

  constructor(services: OwnerServices) {
    this.#services = services;
  }

  /**
   * Returns the time for which the owner before the noted claim may still write. A new controller counts from the
   * beginning.
   */
  unsettledMs(): number {
    const generation = this.#services.metadata.notes().claim?.generation ?? 0;
    const nowMs = this.#services.clock.monotonicMs();
    if (this.#seen?.generation !== generation) this.#seen = { generation, sinceMs: nowMs };
    return generation <= 1 ? 0 : Math.max(0, Math.ceil(this.#seen.sinceMs + SETTLE_MS - nowMs));
  }

  /**
   * Does nothing if the cluster owns the store, unless a takeover confirms a move.
   *
   * @throws QuireError STORE_UNAVAILABLE, CONFLICT, PRECONDITION_FAILED, and the errors of `StoreMetadata`
   */
  claim({ takesOver }: { readonly takesOver: boolean }): Promise<void> {
    return withSlot(this.#turn, async () => {
      const { store, metadata, view, random, logger } = this.#services;
      await this.#withdraw();
      if (takesOver) await this.#endMovedClaim();
      const { claim: noted } = metadata.notes();
      const listed = await listClaims(store);
      const standing = standingOf(listed, noted, this.#services);
      if (standing.kind === "owner") return;
      if (standing.kind !== "unclaimed" && !takesOver) throw new QuireError("STORE_UNAVAILABLE", refusalOf(standing));
      const sharesTopics = standing.kind !== "unclaimed" && (await refuseOutdatedTopics(this.#services));
      const other = listed.find(({ clusterId }) => clusterId !== view.clusterId);
      const generation = Math.max(noted?.generation ?? 0, other?.generation ?? 0, await this.#newestWritten()) + 1;
      const claim = { generation, clusterId: view.clusterId, token: random.uuid() };
      await this.#bid(claim, listed);
      if (sharesTopics && other !== undefined) await this.#outwaitOwner();
      const marked = await this.#markedAsDeleted();
      this.#unproposed = undefined;
      // A topic that was deleted here while another cluster owned the store has lived on there.
      await metadata.change({ claim, deleted: standing.kind === "unclaimed" ? undefined : marked });
      logger.info({ generation, formerOwner: other?.clusterId }, "claimed the store");
    });
  }

  /** The other copy has the same cluster id, so a newer claim alone would not stop it. */
  async #endMovedClaim(): Promise<void> {
    const { store, metadata } = this.#services;
    const standing = standingOf(await listClaims(store), metadata.notes().claim, this.#services);
    if (standing.kind === "owner" && standing.hasMoved) await endClaim(store, standing.generation);
  }

  /** The owner may attach a topic of this cluster until it notices the bid. It then keeps the store. */
  async #outwaitOwner(): Promise<void> {
    await delay(this.#services.clock, SETTLE_MS);
    try {
      await refuseOutdatedTopics(this.#services);
    } catch (thrown) {
      await this.#withdraw();
      throw thrown;
    }
  }

  /** A store that was copied without its claims still has generations in its names. */
  async #newestWritten(): Promise<number> {
    const paths = await namesIn(this.#services.store, "manifests");
    return paths.reduce((newest, path) => Math.max(newest, parseName(path.split("/")[2] ?? "")?.generation ?? 0), 0);
  }

  /** @param before the claims from which this one was decided. Any further claim of another cluster is a rival */
  async #bid(claim: Claim, before: readonly Claim[]): Promise<void> {
    const { store, clock, random } = this.#services;
    this.#unproposed = claim;
    await store.put(claimKey(claim), CONTENT);
    const added = (await listClaims(store)).filter(({ token }) => !before.some((known) => known.token === token));
    const rival = added.find(({ clusterId }) => clusterId !== claim.clusterId);
    if (rival === undefined && added.some(({ token }) => token === claim.token)) return;
    await this.#withdraw();
    if (rival === undefined)
      throw new QuireError(
        "STORE_UNAVAILABLE",
        "the store does not list an object that it has confirmed; use one with consistent listings",
      );
    // Both may have withdrawn, and must not meet again.
    await delay(clock, random.below(BACK_OFF_MS_MAX));
    throw new QuireError(
      "CONFLICT",
      `cluster ${rival.clusterId} claims the store at the same time; give each cluster its own tiering.store`,
    );
  }

  /** Also removes the marks of this cluster's topics, because a recovery can undo a deletion. */
  async #markedAsDeleted(): Promise<string[]> {
    const { store, view } = this.#services;
    // Tools that copy a bucket may add an object for the folder itself, whose purge would fail for ever.
    const marked = new Set((await namesIn(store, DELETED_FOLDER)).filter((name) => /^[\w-]+$/.test(name)));
    for (const { topicId, isReadOnly } of view.topics())
      if (!isReadOnly && marked.delete(topicId)) await store.delete(`${DELETED_FOLDER}/${topicId}`);
    return [...marked];
  }

  async #withdraw(): Promise<void> {
    if (this.#unproposed !== undefined) await this.#services.store.delete(claimKey(this.#unproposed));
    this.#unproposed = undefined;
  }
}
