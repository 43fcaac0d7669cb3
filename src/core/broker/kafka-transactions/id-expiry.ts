import { EntryKind } from "../../../base/records/entry-kind.ts";
import { encodeSteps } from "../formats/steps-codec.ts";
import type { LedPartition, ModuleLeadership, ModuleServices } from "../partition/partition-module.ts";
import type { IdStep } from "./id-steps.ts";
import { TransactionalIds } from "./transactional-ids.ts";

/** Lets a coordinator forget the transactional ids that were not used for `producers.expireMs`. */
export class IdExpiry implements ModuleLeadership {
  readonly #partition: LedPartition;
  readonly #services: ModuleServices;

  constructor(partition: LedPartition, services: ModuleServices) {
    this.#partition = partition;
    this.#services = services;
  }

  tick(): void {
    const { states, leadership } = this.#partition;
    const beforeMs = this.#services.time.now().earliestMs - this.#services.settings.producers.expireMs;
    const ids = [...states.stateOf(TransactionalIds).all.values()];
    if (!ids.some(({ usedMs, transaction }) => usedMs < beforeMs && transaction === undefined)) return;
    const step: IdStep = { kind: "expire", beforeMs };
    // After a failure, the next tick proposes the step again.
    leadership.propose({ kind: EntryKind.transactionalIds, body: encodeSteps([JSON.stringify(step)]) }, () => {});
  }
}
