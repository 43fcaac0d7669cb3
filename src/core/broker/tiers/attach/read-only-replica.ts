import { QuireError } from "../../../../base/errors.ts";
import { isNeeded, needsOf } from "../state/needs.ts";
import { RetriedTask } from "../upload/retried-task.ts";
import { TermWriter } from "../upload/term-writer.ts";
import type { TieredPartition } from "../upload/tier-services.ts";
import { newestManifest } from "./find-manifests.ts";
import { partsThrough, trimBefore } from "./follow-manifest.ts";

/**
 * A replica of a read-only topic. Its leader follows the owner's retention, which deletes objects, and also pages whose
 * objects remain.
 */
export class ReadOnlyReplica {
  readonly #tiered: TieredPartition;
  readonly #task: RetriedTask;
  #nextMs = 0;
  #following: Promise<void> | undefined;

  constructor(tiered: TieredPartition) {
    const { clock, logger } = tiered.services;
    this.#tiered = tiered;
    this.#task = new RetriedTask(clock, ({ message: why }) =>
      logger.warn({ folder: tiered.folder, why }, "could not follow the owner of a read-only topic"),
    );
  }

  tick(): void {
    const { clock, settings } = this.#tiered.services;
    if (!this.#tiered.replica.serving || clock.monotonicMs() < this.#nextMs) return;
    this.#nextMs = clock.monotonicMs() + settings.collectAfterMs;
    void this.#task.run(() => this.follow());
  }

  /** @throws QuireError STORE_DAMAGED if the owner has deleted entries that this partition still needs */
  follow(): Promise<void> {
    this.#following ??= this.#follow().finally(() => {
      this.#following = undefined;
    });
    return this.#following;
  }

  async #follow(): Promise<void> {
    const writer = new TermWriter(this.#tiered);
    const { replica, state, services, folder } = writer;
    if (state.parts.length === 0) return;
    const manifest = (await newestManifest(services.store, folder)).intact?.manifest;
    if (manifest === undefined) throw outdated(folder);
    if (manifest.logStartOffset > replica.logStartOffset)
      await trimBefore(writer, Math.min(manifest.logStartOffset, replica.highWatermark));
    const parts = await partsThrough(writer, manifest.parts, state.storedThrough());
    const [oldest] = parts;
    const [former] = state.parts;
    const needs = needsOf(replica);
    if (oldest?.name === former?.name) return;
    // Without this check, readers would silently miss the keys that the owner has compacted into later entries.
    const isEnough =
      oldest === undefined
        ? !state.parts.some((part) => isNeeded(part, needs))
        : oldest.startOffset <= needs.offset &&
          oldest.first <= needs.index &&
          parts.at(-1)?.last === state.storedThrough();
    if (!isEnough) throw outdated(folder);
    await writer.splice(0, state.parts.length, parts);
  }
}

function outdated(file: string): QuireError {
  const remedy = "delete the topic in this cluster, and run quire restore --attach again";
  return new QuireError(
    "STORE_DAMAGED",
    `the owner of the store has compacted or deleted records of this read-only topic; ${remedy}`,
    { details: { file } },
  );
}
