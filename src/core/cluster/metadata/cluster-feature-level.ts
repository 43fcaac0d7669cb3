import { QuireError } from "../../../base/errors.js";
import { NEWEST_FEATURE_LEVEL, OLDEST_FEATURE_LEVEL } from "../../../base/feature-level.js";
import type { FoundingRecord } from "../formation/cluster-membership.js";
import { type Applied, type ApplyContext, type MetadataSection, NO_CHANGE } from "./metadata-section.js";

interface RaiseFeatureLevel {
  readonly kind: "raise-feature-level";
  readonly featureLevel: number;
  /**
   * The incarnations of the brokers that the controller has found to support the level. The command is refused if a
   * broker with another incarnation has registered since.
   */
  readonly incarnations: readonly string[];
}

/** The cluster's feature level, which every registered broker supports. It never decreases. */
export class ClusterFeatureLevel implements MetadataSection {
  #level: number;

  constructor({ featureLevel = OLDEST_FEATURE_LEVEL }: FoundingRecord) {
    this.#level = featureLevel;
  }

  readonly commands = {
    "raise-feature-level": (
      { featureLevel, incarnations }: RaiseFeatureLevel,
      { sections }: ApplyContext,
    ): Applied<undefined> => {
      checkSupported(featureLevel);
      for (const { nodeId, incarnation } of sections.brokers.all.values())
        if (!incarnations.includes(incarnation)) throw raisedMeanwhile(nodeId);
      this.#level = Math.max(this.#level, featureLevel);
      // Brokers register the addresses that the former level has not stored.
      return { result: undefined, change: { ...NO_CHANGE, brokers: true } };
    },
  };

  get level(): number {
    return this.#level;
  }

  /** Leaves `featureLevel` out at level 1, so that a snapshot has the same bytes as in release 0.1.0. */
  save(): { readonly featureLevel?: number } {
    return this.#level > OLDEST_FEATURE_LEVEL ? { featureLevel: this.#level } : {};
  }

  restore({ featureLevel = OLDEST_FEATURE_LEVEL }: { readonly featureLevel?: number }): void {
    checkSupported(featureLevel);
    this.#level = featureLevel;
  }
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
