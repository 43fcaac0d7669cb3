/**
 * Decides from flags, environment variables and a profile which cluster a command uses, and with which credential.
 * Flags come first, the profile last.
 */
import { resolve } from "node:path";
import { hasAddress, isTlsUrl, splitAddresses } from "../../base/broker-address.ts";
import { QuireError } from "../../base/errors.ts";
import type { ConnectOptions, SecurityOptions } from "../../client/index.ts";
import type { Profile, ProfileSettings } from "./profile.ts";

/** The default addresses: those of the brokers that `quire dev` starts. */
export const DEV_ADDRESSES: readonly string[] = ["127.0.0.1:9701", "127.0.0.1:9702", "127.0.0.1:9703"];

export interface ClusterFlags {
  readonly brokers?: string | undefined;
  readonly "no-direct"?: boolean | undefined;
  readonly tls?: boolean | undefined;
  readonly "ca-file"?: string | undefined;
  readonly "cert-file"?: string | undefined;
  readonly "key-file"?: string | undefined;
  readonly "server-name"?: string | undefined;
  readonly "allow-plaintext"?: boolean | undefined;
}

/** A cluster, and how to connect to it. */
export interface ChosenCluster extends ProfileSettings {
  readonly brokers: readonly string[];
  readonly password?: string | undefined;
  readonly jwt?: string | undefined;
  /** Whether QUIRE_USER names a user for whom there is no other credential than a password. */
  readonly needsPassword?: boolean;
  readonly clientId?: string | undefined;
  readonly rack?: string | undefined;
}

/** Plain data, which the benchmark can pass to its workers. */
export type ClusterOptions = Pick<ConnectOptions, "brokers" | "direct" | "rack" | keyof SecurityOptions>;

/**
 * @throws QuireError INVALID_SETTING for an empty text, which is usually an unset shell variable: the default may be
 *   another cluster
 */
export const givenBrokers = (flags: ClusterFlags, environment: NodeJS.ProcessEnv): string[] | undefined => {
  const text = flags.brokers ?? environment["QUIRE_BROKERS"];
  if (text !== undefined && splitAddresses(text).length === 0)
    refuse(`${flags.brokers === undefined ? "QUIRE_BROKERS" : "--brokers"} is empty; give host:port,… or remove it`);
  return text === undefined ? undefined : splitAddresses(text);
};

/**
 * Whether a profile is meant for these addresses. One without addresses serves any, but only if the user has named it.
 */
export function isProfileFor({ settings, isChosen }: Profile, brokers: readonly string[] | undefined): boolean {
  return (
    brokers === undefined ||
    (settings?.brokers === undefined ? isChosen : brokers.every((address) => hasAddress(settings.brokers, address)))
  );
}

export const hasCredential = (settings: ProfileSettings | undefined): boolean =>
  (settings?.token ?? settings?.certFile) !== undefined;

/** @throws QuireError INVALID_SETTING */
export function chooseCluster(flags: ClusterFlags, environment: NodeJS.ProcessEnv, profile: Profile): ChosenCluster {
  const variable = (name: string): string | undefined => environment[name] || undefined;
  const path = (given: string | undefined): string | undefined => given && resolve(given);
  const brokers = givenBrokers(flags, environment);
  const stored = settingsFor(profile, brokers);
  const certFile = path(flags["cert-file"] ?? variable("QUIRE_CERT_FILE"));
  const keyFile = path(flags["key-file"] ?? variable("QUIRE_KEY_FILE"));
  const caFile = path(flags["ca-file"] ?? variable("QUIRE_CA_FILE"));
  const serverName = flags["server-name"] ?? variable("QUIRE_SERVER_NAME");
  const password = variable("QUIRE_PASSWORD");
  const token = variable("QUIRE_TOKEN");
  const jwt = variable("QUIRE_JWT");
  const user = variable("QUIRE_USER") ?? stored.user;
  // A broker prefers a token to a certificate, so the stored token would override the identity that the user has asked
  // for.
  const hasOtherIdentity = (password ?? token ?? jwt ?? certFile) !== undefined || user !== stored.user;
  const impliesTls = (settings: ProfileSettings): true | undefined =>
    (settings.caFile ?? settings.certFile ?? settings.serverName ?? settings.brokers?.find(isTlsUrl)) !== undefined ||
    undefined;
  return {
    brokers: brokers ?? stored.brokers ?? DEV_ADDRESSES,
    direct:
      flags["no-direct"] === undefined
        ? (booleanOf("QUIRE_DIRECT", environment) ?? stored.direct)
        : !flags["no-direct"],
    tls:
      flags.tls ??
      booleanOf("QUIRE_TLS", environment) ??
      impliesTls({ brokers, caFile, certFile, serverName }) ??
      stored.tls ??
      impliesTls(stored),
    caFile: caFile ?? stored.caFile,
    ...((certFile ?? keyFile) === undefined
      ? { certFile: stored.certFile, keyFile: stored.keyFile }
      : { certFile, keyFile }),
    serverName: serverName ?? stored.serverName,
    allowPlaintext:
      flags["allow-plaintext"] ?? booleanOf("QUIRE_ALLOW_PLAINTEXT", environment) ?? stored.allowPlaintext,
    user,
    password,
    token: hasOtherIdentity ? token : stored.token,
    jwt,
    needsPassword: user !== stored.user && (token ?? jwt ?? certFile) === undefined,
    clientId: variable("QUIRE_CLIENT_ID"),
    ...(variable("QUIRE_RACK") !== undefined && { rack: variable("QUIRE_RACK") }),
  };
}

/** Returns the options for `connect`. @throws QuireError INVALID_SETTING */
export function clusterOptions(cluster: ChosenCluster): ClusterOptions {
  const { brokers, tls, caFile, certFile, keyFile, serverName, allowPlaintext, user, password, token, jwt, clientId } =
    cluster;
  if ([password, token, jwt].filter((secret) => secret !== undefined).length > 1)
    refuse("set only one of QUIRE_PASSWORD, QUIRE_TOKEN and QUIRE_JWT");
  if (password !== undefined && user === undefined) refuse("QUIRE_PASSWORD is set without a user; set QUIRE_USER");
  if (cluster.needsPassword === true && password === undefined)
    refuse("QUIRE_USER is set without QUIRE_PASSWORD; set both, or run quire login");
  return {
    brokers,
    ...(cluster.direct === false && { direct: false }),
    ...(cluster.rack !== undefined && { rack: cluster.rack }),
    tls: tls === true && { caFile, certFile, keyFile, serverName },
    user: password === undefined ? undefined : user,
    password,
    token,
    jwt,
    allowPlaintext,
    clientId,
  };
}

/** Returns what a profile contributes. Its credential goes only to its own brokers. */
function settingsFor(profile: Profile, brokers: readonly string[] | undefined): ProfileSettings {
  const { name, path, settings, isChosen } = profile;
  if (settings === undefined)
    return isChosen ? refuse(`there is no profile ${name} (${path}); quire login --profile ${name} creates it`) : {};
  if (isProfileFor(profile, brokers)) return settings;
  if (!isChosen) return {};
  if (!hasCredential(settings)) return settings;
  const others = brokers?.filter((address) => !hasAddress(settings.brokers, address)).join(", ");
  return refuse(
    `profile ${name} is for ${settings.brokers?.join(", ")}, so its credential is not sent to ${others}; ` +
      "for another cluster, choose another --profile or unset QUIRE_PROFILE; " +
      `for the same cluster, add the address to ${path}`,
  );
}

function booleanOf(name: string, environment: NodeJS.ProcessEnv): boolean | undefined {
  const text = environment[name] || undefined;
  if (text === undefined) return undefined;
  return (
    text === "true" ||
    text === "1" ||
    (text !== "false" && text !== "0" && refuse(`${name} is ${JSON.stringify(text)}; use true or false`))
  );
}

function refuse(message: string): never {
  throw new QuireError("INVALID_SETTING", message);
}
