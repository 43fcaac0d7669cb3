import { QuireError } from "../../../../base/errors.ts";
import { StoreFailures, StoreFull } from "../../../../base/store-failures.ts";
import { DELETED_FOLDER, manifestFolder, parseName, topicFolder } from "../objects/object-names.ts";
import type { StoreClaim } from "../tiers-port.ts";
import type { OwnerServices } from "./claims.ts";

const DELETIONS_AT_ONCE = 16;
/**
 * A broker that is cut off may still upload. While one is, a topic is forgotten only after this many searches in a row
 * have found nothing.
 */
const EMPTY_SEARCHES_MAX = 24;
const MARK = Buffer.from("This topic was deleted.\n");

/**
 * Deletes the objects of deleted topics. The metadata names a topic until a later search finds nothing, so the next
 * controller repeats the work.
 */
export class TopicPurge {
  readonly #services: OwnerServices;
  readonly #claim: StoreClaim;
  readonly #leads: () => boolean;
  readonly #searches = new Map<string, { readonly nextMs: number; readonly empty: number }>();

  constructor(services: OwnerServices, claim: StoreClaim, leads: () => boolean) {
    this.#services = services;
    this.#claim = claim;
    this.#leads = leads;
  }

  async run(): Promise<void> {
    const { deleted } = this.#services.metadata.notes();
    for (const topicId of this.#searches.keys()) if (!deleted.has(topicId)) this.#searches.delete(topicId);
    const failures = new StoreFailures();
    for (const topicId of [...deleted]) await failures.attempt(() => this.#purge(topicId));
    failures.throwFirst();
  }

  async #purge(topicId: string): Promise<void> {
    const { metadata, store, clock, settings, view, logger } = this.#services;
    const former = this.#searches.get(topicId);
    const folder = topicFolder(topicId);
    const mark = `${DELETED_FOLDER}/${topicId}`;
    if (clock.monotonicMs() < (former?.nextMs ?? 0) || !(await this.#mayDelete(topicId))) return;
    // If the cluster is lost now, the mark keeps its successor from attaching half a topic. A full store must do
    // without it.
    if (former === undefined)
      await store.put(mark, MARK).catch((thrown: unknown) => thrown instanceof StoreFull || Promise.reject(thrown));
    const objects = (await this.#empty(topicId, manifestFolder(folder))) + (await this.#empty(topicId, folder));
    if (!(await this.#mayDelete(topicId))) return;
    if (objects > 0) logger.info({ topicId, objects }, "deleted the objects of a deleted topic");
    const empty = former === undefined || objects > 0 ? 0 : former.empty + 1;
    this.#searches.set(topicId, { nextMs: clock.monotonicMs() + settings.collectAfterMs, empty });
    if (empty < (view.brokers().every(({ nodeId }) => view.isAlive(nodeId)) ? 1 : EMPTY_SEARCHES_MAX)) return;
    await store.delete(mark);
    await metadata.change({ purged: [topicId] });
  }

  async #mayDelete(topicId: string): Promise<boolean> {
    if (this.#leads()) await this.#claim.checkAlone();
    if (this.#leads()) await this.#claim.generation();
    return this.#leads() && this.#services.metadata.notes().deleted.has(topicId);
  }

  /** Leaves the files that no broker has written. Returns the number of the others. */
  async #empty(topicId: string, folder: string): Promise<number> {
    const { store } = this.#services;
    const failures = new StoreFailures();
    let count = 0;
    for await (const files of store.pages(folder)) {
      const own = files.filter(({ key }) => parseName(key.slice(key.lastIndexOf("/") + 1)) !== undefined);
      count += own.length;
      while (own.length > 0) {
        if (!(await this.#mayDelete(topicId)))
          throw new QuireError("CANCELLED", "this broker no longer deletes the topic");
        await Promise.all(own.splice(0, DELETIONS_AT_ONCE).map(({ key }) => failures.attempt(() => store.delete(key))));
      }
    }
    failures.throwFirst();
    return count;
  }
}
