import { existsSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import { flagOf, type SettingName, variableOf } from "../../server/config/settings.ts";

/** With these, a few records reach the store and leave the disks while the user watches. */
const QUICK: readonly (readonly [SettingName, string])[] = [
  ["tiering.uploadAfterMs", "2s"],
  ["topics.localRetentionMs", "10s"],
  ["topics.segmentBytes", "1MiB"],
  ["topics.segmentAgeMs", "10s"],
];

/**
 * Returns the store of `quire dev`, and the flags for its brokers. With `--tiered`, a variable of the user wins.
 * Without it, a store in the environment may be that of production and is not used, but the folder of an earlier run
 * is, because it holds records.
 */
export function prepareDevTiers(
  folder: string,
  isTiered: boolean,
  environment: NodeJS.ProcessEnv,
): { readonly store: string; readonly flags: string[] } {
  const own = join(folder, "store");
  const chosen = isTiered ? environment[variableOf("tiering.store")] : undefined;
  if (isTiered && !chosen) mkdirSync(own, { recursive: true });
  const store = chosen || (existsSync(own) ? own : "");
  const quick = QUICK.filter(([name]) => isTiered && !(variableOf(name) in environment));
  return {
    store,
    flags: [
      `--${flagOf("tiering.store")}=${store}`,
      ...(store === own ? ["--store-in-folder"] : []),
      ...quick.map(([name, value]) => `--${flagOf(name)}=${value}`),
    ],
  };
}

export const tiersHint = (
  store: string,
  brokersFlag: string,
): string => `New topics are tiered: within a minute, their records move from the brokers' disks to ${store}. To see it:

  seq 500000 | quire produce numbers${brokersFlag}
  quire topic describe numbers --watch${brokersFlag}
  quire consume numbers --count 10${brokersFlag}
`;
