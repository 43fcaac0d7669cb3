import { QuireError } from "../../../base/errors.ts";
import { limits } from "../../../base/limits.ts";
import { checkProducerName } from "../../../base/names.ts";
import type { ClusterAdmin } from "../view.ts";
import type { ControllerOptions } from "./controller.ts";
import type { MetadataLeader } from "./metadata-leader.ts";

/** The changes by which unused producer names expire. */
export interface ProducerNamesAdmin {
  /** Records that these named producers are in use now. */
  recordProducerUse(producerIds: readonly number[]): Promise<void>;
  /** Forgets the names whose last recorded use is before this time, in cluster time. */
  forgetProducerNames(usedBeforeMs: number): Promise<void>;
}

const NAMES_LOGGED_MAX = 20;

export const producersAdmin = (
  leader: MetadataLeader,
  { logger }: Pick<ControllerOptions, "logger">,
): Pick<ClusterAdmin, "reserveProducerIds" | "initProducer"> & ProducerNamesAdmin => ({
  async reserveProducerIds(count) {
    leader.check();
    if (!Number.isInteger(count) || count < 1 || count > limits.producerIdsAtOnce) {
      const description = `count is ${count}; it must be a whole number from 1 to ${limits.producerIdsAtOnce}`;
      throw new QuireError("INVALID_FIELD", description, {
        details: { count },
        fields: [{ field: "count", description }],
      });
    }
    return await leader.propose({ kind: "reserve-producer-ids", count });
  },
  async initProducer(name, owner) {
    leader.check();
    checkProducerName(name);
    const producer = await leader.propose({ kind: "init-producer", name, ...(owner !== undefined && { owner }) });
    logger.info({ producer: name, ...producer }, "named producer initialized; its former instance is fenced");
    return producer;
  },
  async recordProducerUse(producerIds) {
    await leader.propose({ kind: "record-producer-use", producerIds });
  },
  async forgetProducerNames(usedBeforeMs) {
    const names = await leader.propose({ kind: "forget-producer-names", usedBeforeMs });
    if (names.length > 0)
      logger.info({ count: names.length, producers: names.slice(0, NAMES_LOGGED_MAX) }, "forgot unused producer names");
  },
});
