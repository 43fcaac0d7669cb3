import { systemClock } from "../base/system-ports.ts";
import type { TierStore } from "../core/broker/tiers/tiers-port.ts";
import { locateBucket } from "../core/object-store/locate-bucket.ts";
import type { Store } from "../core/object-store/store.ts";
import { BROKER_USE } from "../core/object-store/store-use.ts";
import type { Config } from "../server/config/settings.ts";

export interface TierStoreUser {
  /** Ends all calls. */
  readonly stopped: AbortSignal;
  /** Whether a partition has objects in the store. An empty folder is then not mounted. */
  readonly holdsObjects: () => boolean;
}

/** Loads the adapter. Sends no request. @throws QuireError INVALID_SETTING */
export async function loadTierStore({ tiering }: Config, user: TierStoreUser): Promise<Store> {
  const bucket = locateBucket(tiering, process.env, BROKER_USE);
  if (bucket === undefined) {
    const { SharedFolder } = await import("../core/object-store/shared-folder.ts");
    return new SharedFolder(tiering.store, { ...user, landmark: "topics", clock: systemClock });
  }
  const { S3Store } = await import("../core/object-store/s3-store.ts");
  const { credentialsOf } = await import("../core/object-store/credentials.ts");
  return new S3Store({
    ...bucket,
    credentials: credentialsOf(process.env, bucket.region),
    use: BROKER_USE,
    stopped: user.stopped,
  });
}

/**
 * Wrong settings keep a broker from starting. A store that is down, or missing credentials, do not.
 *
 * @throws QuireError INVALID_SETTING
 */
export function openTierStore(config: Config, user: TierStoreUser): TierStore {
  locateBucket(config.tiering, process.env, BROKER_USE);
  const store = loadTierStore(config, user);
  return {
    put: async (key, content) => await (await store).put(key, content),
    get: async (...request) => await (await store).get(...request),
    delete: async (key) => await (await store).delete(key),
    async *pages(folder) {
      yield* (await store).pages(folder);
    },
  };
}
