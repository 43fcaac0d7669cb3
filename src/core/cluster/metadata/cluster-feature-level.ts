import { QuireError } from "../../../base/errors.ts";
import { features, NEWEST_FEATURE_LEVEL, OLDEST_FEATURE_LEVEL, supports } from "../../../base/feature-level.ts";
import { releaseAtLevel } from "../../../base/settings/compatibility.ts";
import type { FoundingRecord } from "../formation/cluster-membership.ts";
import { type Applied, type ApplyContext, type MetadataSection, NO_CHANGE } from "./metadata-section.ts";

interface RaiseFeatureLevel {
  readonly kind: "raise-feature-level";
  readonly featureLevel: number;
  /**
   * The incarnations of the brokers that the controller has found to support the level. The command is refused if a
   * broker with another incarnation has registered since.
   */
  readonly incarnations: readonly string[];
  /** The controller's setting `compatibility`, if it has one. It counts only while the cluster has stored none. */
  readonly compatibility?: string;
}

interface SetCompatibility {
  readonly kind: "set-compatibility";
  readonly release: string;
}

type Saved = Pick<FoundingRecord, "featureLevel" | "compatibility">;

/**
 * The cluster's feature level, which every registered broker supports and which never decreases, and the release whose
 * defaults the cluster uses.
 */
export class ClusterFeatureLevel implements MetadataSection {
  #level: number;
  /** Undefined while the level tells the release. */
  #compatibility: string | undefined;

  constructor({ featureLevel = OLDEST_FEATURE_LEVEL, compatibility }: FoundingRecord) {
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
      // An upgrade keeps the defaults.
      if (supports(featureLevel, features.compatibility)) this.#compatibility ??= compatibility ?? this.compatibility;
      this.#level = Math.max(this.#level, featureLevel);
      // Brokers register the addresses that the former level has not stored.
      return { result: undefined, change: { ...NO_CHANGE, brokers: true } };
    },
    "set-compatibility": ({ release }: SetCompatibility, { sections }: ApplyContext): Applied<number> => {
      this.#compatibility = release;
      // The defaults decide on permissions, which brokers remember for each version of the rules.
      return { result: sections.access.raiseVersion(), change: { ...NO_CHANGE, brokers: true } };
    },
  };

  get compatibility(): string {
    return this.#compatibility ?? releaseAtLevel(this.#level);
  }

  get level(): number {
    return this.#level;
  }

  /** Leaves `featureLevel` out at level 1, so that a snapshot has the same bytes as in release 0.1.0. */
  save(): Saved {
    return {
      ...(this.#level > OLDEST_FEATURE_LEVEL && { featureLevel: this.#level }),
      ...(this.#compatibility !== undefined && { compatibility: this.#compatibility }),
    };
  }

  restore({ featureLevel = OLDEST_FEATURE_LEVEL, compatibility }: Saved): void {
    checkSupported(featureLevel);
    this.#compatibility = compatibility;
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
