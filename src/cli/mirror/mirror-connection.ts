/**
 * Connects to the two clusters of a mirror. Each has its own flags and environment variables, so that no credential
 * reaches the other one.
 */
import { QuireError } from "../../base/errors.ts";
import type { Quire } from "../../client/index.ts";
import { type Side, sideError } from "../../tools/mirror/mirror-context.ts";
import { chooseCluster, DEV_ADDRESSES } from "../access/choose-cluster.ts";
import { isExposed, readProfile } from "../access/profile.ts";
import { type Connection, withConnection } from "../options/connection.ts";
import { printMessage } from "../output/print.ts";

export interface SideFlags {
  readonly brokers: string | undefined;
  /** The flag that `brokers` comes from. Default: `--source-brokers` or `--target-brokers`. */
  readonly flag?: string | undefined;
  readonly profile: string | undefined;
}

/**
 * Returns the variables of one side under their usual names: QUIRE_SOURCE_TOKEN as QUIRE_TOKEN. The usual ones
 * themselves are left out.
 */
export function environmentOf(side: Side, environment: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  const prefix = `QUIRE_${side.toUpperCase()}_`;
  return Object.fromEntries(
    Object.entries(environment).flatMap(([name, value]) => {
      if (name.startsWith(prefix)) return [[`QUIRE_${name.slice(prefix.length)}`, value]];
      return name.startsWith("QUIRE_") ? [] : [[name, value]];
    }),
  );
}

/** @throws QuireError INVALID_SETTING */
export async function sideConnection(
  side: Side,
  { brokers, flag = `--${side}-brokers`, profile: name }: SideFlags,
): Promise<Connection> {
  const environment = environmentOf(side, process.env);
  const addresses = brokers ?? environment["QUIRE_BROKERS"];
  if (addresses?.trim() === "") {
    const setting = brokers === undefined ? `QUIRE_${side.toUpperCase()}_BROKERS` : flag;
    throw new QuireError("INVALID_SETTING", `${setting} is empty; give host:port,… or remove it`);
  }
  const profile = await readProfile(name, environment);
  const cluster = chooseCluster({ brokers }, environment, profile);
  // A default could make the mirror write to a cluster that the user has not thought of.
  if (addresses === undefined && (!profile.isChosen || cluster.brokers === DEV_ADDRESSES)) {
    throw new QuireError(
      "INVALID_SETTING",
      `the ${side} cluster is not named; give --${side}-brokers, or --${side}-profile with a profile that has brokers`,
    );
  }
  if (isExposed(profile))
    printMessage(`quire: other users of this machine can read the token in ${profile.path}; run chmod 600 on the file`);
  return { profile, cluster };
}

/** Like `withConnection`, and a failure to connect names the side. */
export async function withSide<T>(
  side: Side,
  connection: Connection,
  options: { timeout: string; signal: AbortSignal },
  run: (quire: Quire) => Promise<T>,
): Promise<T> {
  let isConnected = false;
  const connected = (quire: Quire): Promise<T> => {
    isConnected = true;
    return run(quire);
  };
  try {
    return await withConnection(connection, options.timeout, connected, { signal: options.signal });
  } catch (thrown) {
    if (isConnected || !(thrown instanceof QuireError) || thrown.reason === "INVALID_SETTING") throw thrown;
    const hint = `\nquire mirror takes TLS and logins from --${side}-profile, or from variables such as QUIRE_${side.toUpperCase()}_TOKEN and QUIRE_${side.toUpperCase()}_CA_FILE`;
    throw sideError(side, thrown, thrown.status === "UNAUTHENTICATED" ? hint : "");
  }
}
