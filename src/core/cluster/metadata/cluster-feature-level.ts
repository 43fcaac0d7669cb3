import { QuireError } from "../../../base/errors.ts";
import { FIRST_FEATURE_LEVEL, NEWEST_FEATURE_LEVEL } from "../../../base/feature-level.ts";
import type { FoundingRecord } from "../formation/cluster-membership.ts";
import { type Applied, type ApplyContext, type MetadataSection, NO_CHANGE } from "./metadata-section.ts";

/** The feature level from which the metadata stores a compatibility. */
const COMPATIBILITY_LEVEL = 11;

interface RaiseFeatureLevel {
  readonly kind: "raise-feature-level";
  readonly featureLevel: number;
  /**
   * The incarnations of the brokers that the controller has found to support the level. The command is refused if a
   * broker with another incarnation has registered since.
   */
  readonly incarnations: readonly string[];
  readonly compatibility?: string;
}

interface SetCompatibility {
  readonly kind: "set-compatibility";
  readonly release: string;
}

type Saved = Pick<FoundingRecord, "featureLevel" | "compatibility">;

/** The cluster's feature level, which every registered broker supports and which never decreases. */
export class ClusterFeatureLevel implements MetadataSection {
  #level: number;
  /**
   * The release whose defaults a broker of 0.5.0 uses, or undefined if the level tells it. It has no effect here. The
   * founding record, the commands and the snapshots keep it exactly as 0.5.0 does, so that such a broker keeps its
   * defaults beside this one, and after a rollback.
   */
  #compatibility: string | undefined;

  constructor({ featureLevel = FIRST_FEATURE_LEVEL, compatibility }: FoundingRecord) {
    this.#level = featureLevel;
    this.#compatibility = compatibility;
  }

  readonly commands = {
    "raise-feature-level": (
      { featureLevel, incarnations, compatibility }: RaiseFeatureLevel,
      { sections }: ApplyContext,
    ): Applied<undefined> => {
      checkSupported(featureLevel);
      for (const { nodeId, incarnation } of sections.brokers.all.values())
        if (!incarnations.includes(incarnation)) throw raisedMeanwhile(nodeId);
      if (featureLevel >= COMPATIBILITY_LEVEL) this.#compatibility ??= compatibility ?? releaseAtLevel(this.#level);
      this.#level = Math.max(this.#level, featureLevel);
      // Brokers register the addresses that the former level has not stored.
      return { result: undefined, change: { ...NO_CHANGE, brokers: true } };
    },
    "set-compatibility": ({ release }: SetCompatibility, { sections }: ApplyContext): Applied<number> => {
      this.#compatibility = release;
      // Every replica must reach the access version that 0.5.0 reaches.
      return { result: sections.access.raiseVersion(), change: { ...NO_CHANGE, brokers: true } };
    },
  };

  get level(): number {
    return this.#level;
  }

  save(): Saved {
    return {
      featureLevel: this.#level,
      ...(this.#compatibility !== undefined && { compatibility: this.#compatibility }),
    };
  }

  restore({ featureLevel = FIRST_FEATURE_LEVEL, compatibility }: Saved): void {
    checkSupported(featureLevel);
    this.#compatibility = compatibility;
    this.#level = featureLevel;
  }
}

function releaseAtLevel(featureLevel: number): string {
  if (featureLevel <= 9) return "0.3";
  return featureLevel === 10 ? "0.4" : "0.5";
}

/**
 * Returns the error for a conflict between the registration of a broker and a raise of the feature level. The command
 * that is applied second is refused, because nobody has checked that the broker supports the new level.
 */
export const raisedMeanwhile = (nodeId: number): QuireError =>
  new QuireError("CONFLICT", `broker ${nodeId} registered while the cluster's feature level was raised; try again`, {
    retryAfterMs: 100,
  });

/** @throws QuireError UNSUPPORTED for the level of a newer release */
function checkSupported(featureLevel: number): void {
  if (featureLevel <= NEWEST_FEATURE_LEVEL) return;
  throw new QuireError(
    "UNSUPPORTED",
    `the cluster has feature level ${featureLevel}; ` +
      `this broker supports level ${NEWEST_FEATURE_LEVEL} and below: upgrade this broker`,
  );
}
