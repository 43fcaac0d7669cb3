/** Compares the defaults of each release with those that the setting `compatibility` gives today. */
import { execFileSync } from "node:child_process";
import { isDeepStrictEqual } from "node:util";
import { isBefore, parseRelease, RELEASES } from "../../src/base/settings/compatibility.ts";
import { settings } from "../../src/node/settings.ts";
import type { Release } from "../support/released-version.ts";

/** Changed defaults and new settings that need no row in the table, because no program can depend on the difference. */
const UNNOTICED: Readonly<Record<string, string>> = {
  "timing.quiesceMs": "only the heartbeats between brokers end sooner",
  "cache.bytesMax": "only the speed of reads differs",
  compatibility: "it selects the other defaults",
  "amqp.keysInOnePartition": "it is off",
  "amqp.rabbitmqMetrics": "it is off",
  "balance.rebuildAfterMs": "it is off",
  "clients.failFast": "it is off",
  "disk.hungAfterMs": "a hung disk served nobody before",
  "http.api": "it adds routes only for users who log in, and their rules apply",
  "http.origins": "it belongs to http.api",
  "http.schemaRegistry": "it is off",
  "http.schemaRegistryLoginFile": "it belongs to http.schemaRegistry",
  ...Object.fromEntries(
    ["internal", "external"].flatMap((listener) =>
      ["Listen", "Advertise", "Tls", "CertFile", "KeyFile", "Login"].map((key) => [
        `kafka.${listener}${key}`,
        "the listener is off",
      ]),
    ),
  ),
  "parking.idleMs": "it belongs to parking.openReplicasMax",
  "rocketmq.vipChannel": "it is off",
  sharePorts: "it is off, unless processes has the new value auto",
  shareQuotas: "it is off, unless processes has the new value auto",
  "verify.periodMs": "a verification only reads, and repairs damage",
  "verify.bytesPerSecond": "it belongs to verify.periodMs",
};

/** The value of `compatibility` for the programs of a release. */
export const compatibilityOf = (release: Release): string => parseRelease(release) ?? RELEASES[0] ?? "";

function defaultsOf(program: string, environment: object = {}): Map<string, unknown> {
  const env = { ...process.env, QUIRE_COMPATIBILITY: undefined, ...environment };
  const shown = JSON.parse(execFileSync(process.execPath, [program, "config", "--json"], { env, encoding: "utf8" }));
  return new Map(Object.entries<{ value: unknown }>(shown).map(([name, { value }]) => [name, value]));
}

/**
 * Returns a line for each default that has changed without a row. For the last release, each new setting needs a row
 * or a reason too, because it may turn a new behaviour on.
 */
export function changedDefaults(
  release: Release,
  programs: { readonly released: string; readonly today: string },
): string[] {
  const compatibility = compatibilityOf(release);
  const before = defaultsOf(programs.released);
  const today = defaultsOf(programs.today, { QUIRE_COMPATIBILITY: compatibility });
  const isLast = RELEASES.filter((other) => isBefore(compatibility, other)).length === 1;
  const remedy = "declare its former default with `formerly`";
  return [...new Set([...before.keys(), ...today.keys()])].flatMap((name) => {
    if (name in UNNOTICED) return [];
    if (!before.has(name)) return isLast && settings[name]?.former === undefined ? `${name} is new; ${remedy}` : [];
    const values = [before.get(name), today.get(name)];
    if (isDeepStrictEqual(values[0], values[1])) return [];
    return `${name} was ${values.map((value) => JSON.stringify(value)).join(", and is now ")}; ${remedy}`;
  });
}
