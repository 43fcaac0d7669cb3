import { sumOf } from "../../../../base/algorithms/sum-of.ts";
import { ChunkDirectory } from "../../compaction/chunk-directory.ts";
import { findState } from "../../partition/partition-state.ts";
import { compareWrites, nameOf, parseName } from "../objects/object-names.ts";
import { DamagedPart } from "../objects/pages.ts";
import { isNeeded, localStartOf, needsOf } from "../state/needs.ts";
import type { StoredPart } from "../state/stored-part.ts";
import { TierState } from "../state/tier-state.ts";
import type { TierReport } from "../tiers-port.ts";
import { RetriedTask } from "../upload/retried-task.ts";
import { TermWriter } from "../upload/term-writer.ts";
import type { TieredPartition } from "../upload/tier-services.ts";
import { newestManifest } from "./find-manifests.ts";
import { partsThrough, trimBefore } from "./follow-manifest.ts";

interface Recovery {
  readonly formerIds: readonly string[];
  readonly checkPlace: () => Promise<void>;
}

/**
 * A replica in a cluster that was recovered after a lost quorum. The lost end of its log may have deleted objects and
 * pages that the state still names. The last manifest of the former cluster shows what is left, so the leader follows
 * it before it publishes one of its own.
 */
export class RecoveredReplica {
  readonly #tiered: TieredPartition;
  readonly #recovery: Recovery;
  readonly #task: RetriedTask;
  #following: Promise<void> | undefined;
  #hasFollowed = false;

  constructor(tiered: TieredPartition, recovery: Recovery) {
    const { clock, logger } = tiered.services;
    this.#tiered = tiered;
    this.#recovery = recovery;
    this.#task = new RetriedTask(clock, ({ message: why }) =>
      logger.warn({ folder: tiered.folder, why }, "could not compare a recovered log with the store"),
    );
  }

  /** Uploads wait while this is true. */
  get isPending(): boolean {
    const { replica, services } = this.#tiered;
    if (this.#hasFollowed || !replica.serving) return false;
    const state = findState(replica, TierState);
    const newest = state?.parts.at(-1);
    return (
      newest !== undefined &&
      [newest, state?.published].every(
        (written) => parseName(written?.name ?? "")?.clusterId !== services.view.clusterId,
      )
    );
  }

  /** Undefined unless a failure holds the uploads back. */
  get report(): TierReport | undefined {
    const { failure } = this.#task;
    const { replica, services } = this.#tiered;
    if (failure === undefined || !this.isPending) return undefined;
    const parts = findState(replica, TierState)?.parts ?? [];
    const sizes = {
      storedBytes: sumOf(parts, (part) => part.bytes),
      objects: sumOf(parts, (part) => part.objects),
      lagBytes: 0,
      lagMs: 0,
    };
    return {
      ...sizes,
      damaged: [],
      failure: { message: failure.message, forMs: Math.round(services.clock.monotonicMs() - failure.sinceMs) },
    };
  }

  tick(): void {
    void this.#task.run(() => this.follow());
  }

  async follow(): Promise<void> {
    if (!this.isPending) return;
    this.#following ??= this.#follow().finally(() => {
      this.#following = undefined;
    });
    await this.#following;
    this.#hasFollowed = true;
  }

  async #follow(): Promise<void> {
    const writer = new TermWriter(this.#tiered);
    const { replica, state, machine, services, folder } = writer;
    const left = await this.#partsLeft(writer);
    if (left === undefined) return;
    const [oldest] = left;
    const local = localStartOf(replica);
    // If the disk has records that the store has lost, the next round uploads the local log again.
    const isUsed = oldest !== undefined && oldest.first <= Math.max(local.index + 1, state.parts[0]?.first ?? 0);
    const { first, startOffset } = isUsed ? oldest : { first: local.index + 1, startOffset: local.offset };
    const lostChunk = machine.find(ChunkDirectory)?.chunks.findLast(({ index }) => index < first);
    const from = replica.logStartOffset;
    const to = startOffset > needsOf(replica).offset ? startOffset : (lostChunk?.to ?? 0);
    if (to > from) {
      await trimBefore(writer, to);
      services.logger.warn(
        { folder, from, to },
        "the lost brokers had deleted the oldest records of a recovered partition",
      );
    }
    // Unfinished jobs hold a trim back. Their readers then meet a missing object, whose error says where to continue.
    const missing = missingBefore(state.parts, { first, startOffset }).filter((part) =>
      isNeeded(part, needsOf(replica)),
    );
    await writer.splice(0, state.parts.length, [...missing, ...(isUsed ? left : [])]);
  }

  /** Returns undefined if the store knows no more than the log. */
  async #partsLeft(writer: TermWriter): Promise<StoredPart[] | undefined> {
    const { state, services, folder } = writer;
    await this.#recovery.checkPlace();
    const { intact } = await newestManifest(services.store, folder);
    const known = parseName(state.published?.name ?? "");
    if (intact === undefined || !this.#recovery.formerIds.includes(intact.named.clusterId)) return undefined;
    if (
      (known !== undefined && compareWrites(intact.named, known) <= 0) ||
      intact.manifest.end.index < state.storedThrough()
    )
      return undefined;
    // A damaged page must not stop the uploads for ever.
    return await partsThrough(writer, intact.manifest.parts, state.storedThrough()).catch((thrown: unknown) =>
      thrown instanceof DamagedPart ? undefined : Promise.reject(thrown),
    );
  }
}

/** Returns one part that stands for all deleted entries before `next`, if there are any. */
function missingBefore([oldest]: readonly StoredPart[], next: Pick<StoredPart, "first" | "startOffset">): StoredPart[] {
  const named = parseName(oldest?.name ?? "");
  const last = next.first - 1;
  if (oldest === undefined || named === undefined || last < oldest.first) return [];
  return [{ ...oldest, name: nameOf({ ...named, last, kind: "log" }), level: 0, last, endOffset: next.startOffset }];
}
