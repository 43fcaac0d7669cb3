import { QuireError } from "../../../base/errors.ts";
import { StoreFailures } from "../../../base/store-failures.ts";
import type { StoreAdmin } from "../../../base/topics/stored-topics.ts";
import { storeAdmin } from "./attach/attach-topics.ts";
import { newestManifest } from "./attach/find-manifests.ts";
import { seedOf } from "./attach/seed.ts";
import { partitionFolder } from "./objects/object-names.ts";
import { Claimant } from "./owner/claimant.ts";
import { type OwnerServices, refusalOf } from "./owner/claims.ts";
import { HeldClaim } from "./owner/held-claim.ts";
import { TopicPurge } from "./owner/topic-purge.ts";
import { RetriedTask } from "./upload/retried-task.ts";

/** The work on the store that belongs to no partition's leader. All but `claim` is for the controller. */
export class StoreKeeper {
  readonly claim: HeldClaim;
  readonly admin: StoreAdmin;
  readonly #services: OwnerServices;
  readonly #claimant: Claimant;
  readonly #tasks: readonly (() => Promise<void>)[];
  #isStopped = false;

  constructor(services: OwnerServices) {
    this.#services = services;
    this.claim = new HeldClaim(services);
    this.#claimant = new Claimant(services);
    this.admin = storeAdmin(services, this.#claimant);
    const purge = new TopicPurge(services, this.claim, () => this.#leads);
    const retried = (what: string, work: () => Promise<void>) => {
      const task = new RetriedTask(services.clock, ({ message: why }) =>
        services.logger.warn({ why }, `could not ${what}; trying again`),
      );
      return () => task.run(work);
    };
    this.#tasks = [
      retried("claim the store", () => this.#claimIfNeeded()),
      retried("delete the objects of a deleted topic", () => purge.run()),
      retried("begin a partition from the store", () => this.#tendSeeds()),
    ];
  }

  tick(): void {
    this.claim.tick();
    if (this.#leads) for (const run of this.#tasks) void run();
  }

  stop(): void {
    this.#isStopped = true;
  }

  get #leads(): boolean {
    const { view } = this.#services;
    return !this.#isStopped && view.controller === view.self;
  }

  /** A cluster without tiered topics of its own leaves the store alone, so that it can read the topics of another. */
  async #claimIfNeeded(): Promise<void> {
    const { metadata, view } = this.#services;
    const { claim } = metadata.notes();
    if (claim?.clusterId === view.clusterId) return;
    const isNeeded =
      claim !== undefined ||
      view.topics().some(({ settings, isReadOnly }) => settings.tiered !== undefined && !isReadOnly);
    if (isNeeded) await this.#claimant.claim({ takesOver: false });
  }

  /** Drops the seeds that have served, and makes those of the partitions whose logs a recovery has not found. */
  async #tendSeeds(): Promise<void> {
    const { metadata, view, store, replicaOf, logger } = this.#services;
    const seeds = [...metadata.notes().seeds];
    // A follower knows its leader before anything is committed. Other brokers learn of it only afterwards.
    const begun = seeds.flatMap(([id, seed]) =>
      view.leader(id) === undefined || replicaOf(id)?.appliedIndex === (seed?.index ?? 0) ? [] : id,
    );
    if (begun.length > 0) await metadata.change({ begun });
    const failures = new StoreFailures();
    for (const [id, present] of seeds) {
      const found = view.partitionOf(id);
      if (present !== null || found === undefined) continue;
      const { topic } = found;
      const { partition } = found.partition;
      const standing = await this.claim.standing();
      if (standing.kind === "elsewhere") throw new QuireError("STORE_UNAVAILABLE", refusalOf(standing));
      if (!topic.isReadOnly && (standing.kind === "unclaimed" || this.#claimant.unsettledMs() > 0)) continue;
      await failures.attempt(async () => {
        const { seed, extent } = seedOf(
          partition,
          await newestManifest(store, partitionFolder(topic.topicId, partition)),
        );
        await metadata.change(seed === undefined ? { begun: [id] } : { seed: [id, seed] });
        logger.warn(
          { topic: topic.name, ...extent },
          "a partition that has lost all its logs continues from the store",
        );
      });
    }
    failures.throwFirst();
  }
}
