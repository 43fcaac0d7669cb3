import { QuireError } from "../errors.ts";

/** The settings of a topic for tiered storage. Each is absent unless it was set. */
export interface TieringSettings {
  /** Whether new entries are uploaded. Uploaded ones stay readable in either case, until retention deletes them. */
  readonly tiered?: boolean;
  /** The age and the size beyond which a replica deletes uploaded segments from its disk. 0: no limit. */
  readonly localRetentionMs?: number;
  readonly localRetentionBytes?: number;
}

/** Whether a request turns tiering on. A limit for the local tier does, unless the request also has `tiered`. */
export const turnsTieringOn = ({
  tiered,
  localRetentionMs = 0,
  localRetentionBytes = 0,
}: TieringSettings = {}): boolean => tiered ?? (localRetentionMs > 0 || localRetentionBytes > 0);

export function withoutTiering<Settings extends TieringSettings>(
  settings: Settings,
): Omit<Settings, keyof TieringSettings> {
  const { tiered: _tiered, localRetentionMs: _ms, localRetentionBytes: _bytes, ...others } = settings;
  return others;
}

/**
 * Returns the settings that create a topic like a described one. A local limit that is not in force would turn tiering
 * on.
 */
export const withActiveTiering = <Settings extends TieringSettings>(
  settings: Settings,
): Omit<Settings, keyof TieringSettings> & TieringSettings =>
  settings.tiered === true ? settings : withoutTiering(settings);

/** Whether a request may have failed only because the cluster has no store. */
export const isTieringRefused = (settings: TieringSettings | undefined, thrown: unknown): boolean =>
  turnsTieringOn(settings) && thrown instanceof QuireError && thrown.details["setting"] === "tiered";
