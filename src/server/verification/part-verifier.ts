import { InvariantError } from "../../base/assert.ts";
import { toQuireError } from "../../base/errors.ts";
import type { ReplicaSetId } from "../../base/ids.ts";
import { logIndex } from "../../base/ids.ts";
import type { Counter, Logger, Metrics } from "../../base/ports.ts";
import type { Findings, VerifierHost } from "../../core/storage/log-verifier.ts";
import { logKeyOf, type ReplicaStore } from "../../core/storage/replica-store.ts";
import type { EntryCopies, VerifiedReplica, VerifiedReplicas } from "./entry-copies.ts";
import type { VerificationPace } from "./verification-pace.ts";
import { DATABASE, type DamagedPart, type Part } from "./verification-state.ts";

export interface PartVerifierOptions {
  readonly replicas: VerifiedReplicas;
  /** Opens a parked replica, and returns true. Returns false if its log is small, and verified with the database. */
  readonly unpark?: (id: ReplicaSetId) => Promise<boolean>;
  readonly store: Pick<ReplicaStore, "verify">;
  readonly copies: Pick<EntryCopies, "fetch">;
  readonly hasRoom: () => boolean;
  readonly metrics: Metrics;
  readonly logger: Logger;
}

export interface VerifiedPart {
  /** The `from` of the log's next part. Infinity if there is none. */
  readonly next: number;
  readonly repairedFiles: number;
  readonly damaged: DamagedPart | undefined;
}

const NOTHING_LEFT: VerifiedPart = { next: Number.POSITIVE_INFINITY, repairedFiles: 0, damaged: undefined };

/** Verifies and repairs one part of a broker's data. Logs and counts what it finds. */
export class PartVerifier {
  readonly #options: PartVerifierOptions;
  readonly #pace: VerificationPace;
  readonly #signal: AbortSignal;
  readonly #readBytes: Counter;
  readonly #repairedFiles: Counter;

  constructor(options: PartVerifierOptions, pace: VerificationPace, signal: AbortSignal) {
    this.#options = options;
    this.#pace = pace;
    this.#signal = signal;
    this.#readBytes = options.metrics.counter("quire_verification_read_bytes_total", {});
    this.#repairedFiles = options.metrics.counter("quire_verification_repaired_files_total", {});
    // An alert on the increase needs the series before the first repair.
    this.#repairedFiles.add(0);
  }

  /** Returns `skipped` if the part exists but cannot be verified now. Throws only when the broker stops. */
  async verify(part: Part, onRead: (bytes: number) => void): Promise<VerifiedPart | "skipped"> {
    const { replicas, logger } = this.#options;
    const pace: VerifierHost["pace"] = (done) => {
      this.#readBytes.add(done.bytes);
      onRead(done.bytes);
      return this.#pace.after(done);
    };
    await pace({ bytes: 0, entries: 0 });
    if (part.log === undefined) return this.#verifyDatabase(pace);
    if ((await this.#options.unpark?.(part.log)) === false) return NOTHING_LEFT;
    const replica = replicas.get(part.log);
    if (replica === undefined) return (await replicas.isClosed(part.log)) ? "skipped" : NOTHING_LEFT;
    if (replica.failure !== undefined) return "skipped";
    try {
      return await this.#verifyLog(replica, part.from, pace);
    } catch (error) {
      if (error instanceof InvariantError || this.#signal.aborted) throw error;
      // The replica was removed, or opened again.
      if (replicas.get(part.log) !== replica) return { ...NOTHING_LEFT, next: part.from };
      logger.warn({ replicaSetId: part.log, error }, "a log could not be verified");
      return "skipped";
    }
  }

  async #verifyDatabase(pace: VerifierHost["pace"]): Promise<VerifiedPart> {
    let repairedFiles = 0;
    try {
      for await (const { bytes, isRepaired } of this.#options.store.verify()) {
        if (isRepaired) {
          repairedFiles += 1;
          this.#repairedFiles.add();
        }
        await pace({ bytes, entries: 0 });
      }
      return { ...NOTHING_LEFT, repairedFiles };
    } catch (error) {
      if (error instanceof InvariantError || this.#signal.aborted) throw error;
      const obstacle = toQuireError(error).message;
      const damaged = { ...DATABASE, file: "db", startOffset: 0, endOffset: 0, obstacle };
      return { ...NOTHING_LEFT, repairedFiles, damaged };
    }
  }

  async #verifyLog(replica: VerifiedReplica, from: number, pace: VerifierHost["pace"]): Promise<VerifiedPart> {
    const { copies, hasRoom } = this.#options;
    const verifier = replica.log.verifier?.();
    if (verifier === undefined) return NOTHING_LEFT;
    const host: VerifierHost = {
      async pace(done) {
        await pace(done);
        replica.noteUse?.();
      },
      hasRoom,
      copies: (wanted) => copies.fetch(replica, wanted),
      logStartOffset: () => replica.logStartOffset,
      supersede: (entries) => replica.supersede(entries),
    };
    if (from === 0) return this.#report(replica, { ...(await verifier.verifyCheckpoint(host)), first: 0, next: 1 });
    const segment = await verifier.verifySegment(logIndex(from), host);
    return segment === undefined ? NOTHING_LEFT : this.#report(replica, segment);
  }

  #report(replica: VerifiedReplica, found: Findings & { readonly first: number; readonly next: number }): VerifiedPart {
    const { logger } = this.#options;
    const { repaired, hasObsoleteDamage, damage, first, next } = found;
    const { replicaSetId } = replica;
    const folder = `logs/${logKeyOf(replica)}`;
    this.#repairedFiles.add(repaired.length);
    for (const name of repaired)
      logger.warn({ replicaSetId, file: `${folder}/${name}` }, "a damaged file was repaired; check the disk");
    if (hasObsoleteDamage)
      logger.warn({ replicaSetId, folder, first }, "entries that are about to be dropped are damaged; check the disk");
    const damaged = damage && { ...damage, file: `${folder}/${damage.file}`, log: replicaSetId, from: first };
    return { next, repairedFiles: repaired.length, damaged };
  }
}
