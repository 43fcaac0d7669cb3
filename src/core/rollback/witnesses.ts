import { QuireError } from "../../base/errors.ts";
import { type NodeId, nodeId } from "../../base/ids.ts";
import type { Logger } from "../../base/ports.ts";
import { decodeGreeting, encodeGreeting, type Greeting, type Verdict } from "./greeting.ts";
import type { Stamps } from "./stamps.ts";
import { areRivals, continues, findFork, isAhead, type Run, type Sighting } from "./timeline.ts";

export interface WitnessesOptions {
  readonly self: { readonly nodeId: NodeId; readonly incarnation: string };
  readonly stamps: Stamps;
  readonly logger: Logger;
  /** Makes this broker's replicas forgetful, and saves the verdict about the run that began after its rollback. */
  readonly admitRollback: (fork: Run) => Promise<void>;
  /** False while the broker opens its replicas, or must start again first. */
  readonly mayGiveWay: (verdict: Verdict) => boolean;
  /** Gives up this broker's replicas in the sets that have moved on since another broker's rollback. */
  readonly giveWay: (verdict: Verdict) => Promise<void>;
}

/** The sender of a greeting. */
export interface Greeter {
  readonly nodeId: NodeId;
  readonly incarnation: string;
}

/**
 * Compares the stamps of two brokers before their link is up. Two brokers exchange no message of replicas while one of
 * them has entries from before a rollback that the other has overwritten: equal terms and log indexes may then stand
 * for different entries, which consensus cannot detect.
 */
export class Witnesses {
  readonly #options: WitnessesOptions;
  /** The handling of a rollback. Only one runs at a time; the next greeting repeats what was skipped or has failed. */
  #work: Promise<void> | undefined;

  constructor(options: WitnessesOptions) {
    this.#options = options;
  }

  /** Resolves when no rollback is being handled. */
  async settled(): Promise<void> {
    await this.#work;
  }

  /** Returns the greeting for the Hello of a link. */
  greeting(): string {
    const { saved, sightings } = this.#options.stamps;
    return encodeGreeting({ own: saved.own, verdicts: saved.verdicts, seen: Object.fromEntries(sightings) });
  }

  /** Returns the greeting that announces a stamp on an open link. */
  announcement(): string {
    return encodeGreeting({ own: this.#options.stamps.saved.own, verdicts: [], seen: {} });
  }

  /**
   * Examines a greeting. Returns why the link must wait, or undefined if it may be used.
   *
   * @param text empty if the sender's release has no stamps
   */
  examine(from: Greeter, text: string): QuireError | undefined {
    const greeting = decodeGreeting(text);
    if (greeting === undefined) return undefined;
    const why =
      this.#examineOwnDisk(from, greeting) ?? this.#examineSender(from, greeting) ?? this.#findRival(greeting);
    if (why !== undefined) return new QuireError("CONFLICT", why);
    this.#adoptSightings(greeting);
    return undefined;
  }

  /** Whether the sender of a greeting has seen stamps of this disk that it has lost, and no verdict explains it. */
  revealsRollback(text: string): boolean {
    const greeting = decodeGreeting(text);
    return greeting !== undefined && this.#lostStamps(greeting) !== undefined;
  }

  #lostStamps({ seen: sightings }: Greeting): { seen: Sighting; fork: Run | undefined } | undefined {
    const { self, stamps } = this.#options;
    const seen = sightings[self.nodeId];
    if (seen?.incarnation !== self.incarnation) return undefined;
    const { own, verdicts } = stamps.saved;
    const fork = findFork(seen, own);
    const isNew = fork === undefined ? isAhead(seen, own) : !verdicts.some(({ runId }) => runId === fork.id);
    return isNew ? { seen, fork } : undefined;
  }

  #examineOwnDisk(from: Greeter, greeting: Greeting): string | undefined {
    const { self, stamps, logger, admitRollback } = this.#options;
    const lost = this.#lostStamps(greeting);
    if (lost === undefined) return undefined;
    const { seen, fork } = lost;
    this.#handle(() => {
      logger.error(
        { witness: from.nodeId, seenStamp: seen.count, ownStamp: fork?.from ?? stamps.saved.own.count },
        "this data folder went back in time: another broker has seen a later state of it; " +
          "its replicas do not count until the other brokers have repaired them",
      );
      return admitRollback(fork ?? stamps.beginRun());
    });
    return `the data folder of broker ${self.nodeId} went back in time; the link waits until its replicas are in doubt`;
  }

  #examineSender(from: Greeter, { own, verdicts }: Greeting): string | undefined {
    const { stamps, logger, mayGiveWay, giveWay } = this.#options;
    const sighting = { ...own, incarnation: from.incarnation };
    const before = stamps.sightings.get(from.nodeId);
    const seen = before?.incarnation === from.incarnation ? before : undefined;
    if (seen !== undefined && (isAhead(seen, own) || isSame(seen, sighting))) return undefined;
    const fork = seen && findFork(seen, own);
    const verdict = verdicts.find(({ runId }) => runId === fork?.id);
    if (fork === undefined || verdict?.movedOn.length === 0) return void stamps.see(from.nodeId, sighting);
    const wentBack = `the data folder of broker ${from.nodeId} went back in time`;
    if (verdict === undefined) return `${wentBack}; the link waits until that broker has learned it`;
    const why = `${wentBack}; the link waits until the entries that it has lost are set aside`;
    if (!mayGiveWay(verdict)) return why;
    this.#handle(async () => {
      logger.error(
        { peer: from.nodeId, replicaSets: verdict.movedOn.length },
        "another broker's data folder went back in time while this broker was away, and the cluster has continued " +
          "without some of this broker's entries; they are set aside",
      );
      await giveWay(verdict);
      stamps.see(from.nodeId, sighting);
      await stamps.save();
    });
    return why;
  }

  #findRival({ seen }: Greeting): string | undefined {
    for (const [broker, theirs] of Object.entries(seen)) {
      const ours = this.#options.stamps.sightings.get(nodeId(Number(broker)));
      if (ours === undefined || !areRivals(ours, theirs)) continue;
      return (
        `the data folder of broker ${broker} went back in time, and only one of these two brokers knows its later ` +
        `state; this ends by itself while broker ${broker} runs. If it is gone for good, start the broker that was away ` +
        "during the rollback with an empty data folder, and keep its old one, which has the only copy of lost records"
      );
    }
    return undefined;
  }

  /** A broker that catches up from a witness gets the later entries, and so must become a witness too. */
  #adoptSightings({ seen }: Greeting): void {
    const { stamps } = this.#options;
    for (const [broker, ours] of stamps.sightings) {
      const theirs = seen[broker];
      if (theirs !== undefined && continues(theirs, ours)) stamps.see(broker, theirs);
    }
  }

  #handle(work: () => Promise<void>): void {
    this.#work ??= work()
      .catch((error: unknown) => this.#options.logger.warn({ error }, "could not handle a rollback yet; trying again"))
      .finally(() => {
        this.#work = undefined;
      });
  }
}

const isSame = (a: Sighting, b: Sighting): boolean => a.count === b.count && a.runs.at(-1)?.id === b.runs.at(-1)?.id;
