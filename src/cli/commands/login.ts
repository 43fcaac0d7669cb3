import { hostname } from "node:os";
import { QuireError, toQuireError } from "../../base/errors.ts";
import { ifGiven } from "../../base/if-given.ts";
import type { Quire, TokenDescription } from "../../client/index.ts";
import { lifetimeMsOf } from "../access/access-options.ts";
import { formatValidity } from "../access/access-output.ts";
import {
  type ChosenCluster,
  type ClusterFlags,
  chooseCluster,
  givenBrokers,
  hasCredential,
  isProfileFor,
} from "../access/choose-cluster.ts";
import { changeProfile, type Profile, readProfile } from "../access/profile.ts";
import { readPassword } from "../access/read-password.ts";
import { revokeStoredToken } from "../access/revoke-stored-token.ts";
import { command } from "../command-line/command.ts";
import { connectionOptions, tlsOptions, withConnection } from "../options/connection.ts";
import { jsonOption } from "../options/shared-options.ts";
import { print, printJson, printMessage } from "../output/print.ts";

export const loginCommand = command({
  usage: "login [user]",
  summary: "Log in to a cluster, and store its address and a new token in a profile for later commands",
  positionals: {
    user: {
      type: "string",
      describe: "Name of the user. Default: QUIRE_USER, or the profile's. Not needed with a certificate",
    },
  },
  options: {
    brokers: connectionOptions.brokers,
    profile: {
      ...connectionOptions.profile,
      describe: "Name of a profile in ~/.config/quire/profiles, or a path. Default: QUIRE_PROFILE, otherwise default",
    },
    ...tlsOptions,
    lifetime: { type: "string", requiresArg: true, default: "30d", describe: "How long the token is valid" },
    ...jsonOption,
    timeout: connectionOptions.timeout,
  },
  examples: [
    ["$0 login alice --brokers quire-1.example:9701 --ca-file ca.crt", "asks for the password, which is not stored"],
    ["$0 login ci --profile staging < password.txt", "in a script"],
    [
      "QUIRE_TOKEN=… $0 topic list --brokers quire-1.example:9701 --ca-file ca.crt",
      "all commands take the TLS options, and QUIRE_TOKEN, QUIRE_JWT, or QUIRE_USER and QUIRE_PASSWORD",
    ],
  ],
  async run(args) {
    const lifetimeMs = lifetimeMsOf(args.lifetime);
    const profile = await readProfile(args.profile);
    const chosen = clusterFor(args, profile);
    if (args.user !== undefined || chosen.password !== undefined) protectCertificate(profile);
    const cluster = await withCredential(chosen, args.user);
    const { user, token } = await withConnection({ cluster, profile }, args.timeout, (quire) =>
      logIn(quire, cluster, profile, lifetimeMs),
    );
    // The profile no longer has the former token, so this is the last chance to revoke it.
    await revokeStoredToken(profile, args.timeout).catch((thrown: unknown) =>
      printMessage(`The former token stays valid: ${toQuireError(thrown).message}`),
    );
    if (args.json) return printJson({ user, profile: profile.path, brokers: cluster.brokers, token });
    const credential =
      token === undefined
        ? "the paths of the certificate and its key"
        : `a token that is ${formatValidity(token.expiresMs)}`;
    print(`Logged in as ${user}. Profile ${profile.path} has ${credential}.`);
    if (args.profile !== undefined && args.profile !== "default")
      print(`To use it, give --profile ${profile.name} or set QUIRE_PROFILE.`);
  },
});

/** @throws QuireError INVALID_SETTING */
function clusterFor(flags: ClusterFlags, profile: Profile): ChosenCluster {
  const { name, settings } = profile;
  const isSame = isProfileFor(profile, givenBrokers(flags, process.env));
  if (!isSame && hasCredential(settings)) {
    const remedy =
      "name another profile with --profile, " +
      `or ${settings?.token === undefined ? `delete ${profile.path}` : "run quire logout first"}`;
    throw new QuireError(
      "INVALID_SETTING",
      `profile ${name} has a credential for ${settings?.brokers?.join(", ") ?? "other brokers"}; ${remedy}`,
    );
  }
  const cluster = chooseCluster(flags, process.env, { ...profile, settings: (isSame && settings) || {} });
  return { ...cluster, tls: cluster.tls ?? cluster.allowPlaintext !== true, token: undefined, jwt: undefined };
}

/**
 * A token would take precedence over the certificate, for example in the administrator's profile of `quire init`.
 *
 * @throws QuireError INVALID_SETTING
 */
function protectCertificate({ path, settings }: Profile): void {
  if (settings?.certFile === undefined || settings.token !== undefined) return;
  throw new QuireError(
    "INVALID_SETTING",
    `profile ${path} logs in with a certificate; for a login with a password, name another profile with --profile`,
  );
}

/** @throws QuireError INVALID_FIELD */
async function withCredential(cluster: ChosenCluster, named: string | undefined): Promise<ChosenCluster> {
  if (named === undefined && cluster.certFile !== undefined && cluster.password === undefined) return cluster;
  const user = named ?? cluster.user;
  if (user === undefined)
    throw new QuireError("INVALID_FIELD", "the user is missing: quire login USER, or give --cert-file and --key-file");
  return {
    ...cluster,
    user,
    password: cluster.password ?? (await readPassword(`Password of ${user} at ${cluster.brokers[0]}: `)),
  };
}

async function logIn(
  quire: Quire,
  cluster: ChosenCluster,
  profile: Profile,
  lifetimeMs: number | undefined,
): Promise<{ user: string; token: TokenDescription | undefined }> {
  const { user } = await quire.security.caller();
  if (user === "")
    throw new QuireError(
      "UNSUPPORTED",
      "the cluster ignores this credential; a login needs auth.mode optional or required on the brokers",
    );
  const description = `quire login on ${hostname()}`;
  const token =
    cluster.password === undefined
      ? undefined
      : await quire.security.createToken({ description, ...ifGiven("lifetimeMs", lifetimeMs) });
  const { brokers, direct, tls, caFile, certFile, keyFile, serverName, allowPlaintext } = cluster;
  try {
    await changeProfile(profile, {
      brokers,
      direct,
      tls,
      caFile,
      certFile,
      keyFile,
      serverName,
      allowPlaintext,
      user,
      token: token?.secret,
    });
  } catch (thrown) {
    if (token !== undefined) await quire.security.deleteToken(token.id);
    throw thrown;
  }
  return { user, token };
}
