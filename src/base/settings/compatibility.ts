/**
 * The setting `compatibility` names a release, such as `0.3`, whose defaults are in effect. A setting whose default
 * has changed declares its former one with `formerly`. server/config/README.md says where the value comes from.
 */
import type { Setting } from "./kinds.ts";

/** The releases that the setting can name, oldest first, each with the feature level at which it founds a cluster. */
const RELEASE_LEVELS = { "0.3": 9, "0.4": 10, "0.5": 11 } as const;

export type Release = keyof typeof RELEASE_LEVELS;
export const RELEASES = Object.keys(RELEASE_LEVELS) as readonly Release[];
export const NEWEST_RELEASE: Release = "0.5";

/** Returns the release whose defaults a cluster has while it has stored none. Older releases count as the oldest. */
export const releaseAtLevel = (featureLevel: number): Release =>
  RELEASES.find((release) => RELEASE_LEVELS[release] >= featureLevel) ?? NEWEST_RELEASE;

/** Accepts `0.3`, `0.3.0`, and the number that YAML makes of the first. */
export const parseRelease = (raw: unknown): Release | undefined =>
  RELEASES.find((release) => String(raw).replace(/^(\d+\.\d+)\.\d+$/, "$1") === release);

/** Also compares releases that are newer than this one. */
export const isBefore = (release: string, other: string): boolean =>
  release.localeCompare(other, "en", { numeric: true }) < 0;

export interface FormerDefault<T> {
  /** The first release with the present default. */
  readonly changedIn: Release;
  /** The value with which a broker behaves like the releases before. */
  readonly value: T;
  /** What programs notice with the present default, as a sentence. */
  readonly change: string;
  /** Whether the present default protects data or access better. `quire doctor` mentions such a default. */
  readonly isSafer?: true;
}

export const formerly = <T>(setting: Setting<T>, former: FormerDefault<T>): Setting<T> => ({
  ...setting,
  former,
});

/** The kind of the setting itself. Its default is empty, which means the value that the cluster has stored. */
export const release = ({ doc }: { readonly doc: string }): Setting<Release | ""> => ({
  accepts: RELEASES.join(" | "),
  default: "",
  doc,
  parse(raw) {
    const value = raw === "" ? raw : parseRelease(raw);
    return value === undefined ? { problem: `is not one of ${RELEASES.join(", ")}` } : { value };
  },
  show: (value) => value,
});

/** A default that a release has changed. */
export interface ChangedDefault {
  /** The full name of the setting, such as `mqtt.splitOverlaps`. */
  readonly setting: string;
  /** The first release with the new default, such as `0.4`. */
  readonly changedIn: string;
  readonly formerValue: string;
  readonly newValue: string;
  /** What programs notice with the new default. */
  readonly change: string;
  /** Whether the new default protects data or access better. */
  readonly isSafer: boolean;
  /** Whether the broker that has answered sets a value of its own, to which no default applies. */
  readonly isSet: boolean;
}

/** The release whose defaults are in effect, and all defaults that depend on it. */
export interface ClusterCompatibility {
  /** The value of the cluster, such as `0.4`. */
  readonly release: string;
  /** The newest value that the broker knows. */
  readonly newestRelease: string;
  /** The broker that has answered. */
  readonly nodeId: number;
  /** Its setting `compatibility`, which takes precedence on that broker. Empty if it has none. */
  readonly brokerRelease: string;
  readonly defaults: readonly ChangedDefault[];
}

/** Returns the defaults that differ between two releases, in either direction. */
export const defaultsBetween = (defaults: readonly ChangedDefault[], from: string, to: string): ChangedDefault[] =>
  defaults.filter(({ changedIn }) => isBefore(from, changedIn) !== isBefore(to, changedIn));
