import { QuireError } from "../../base/errors.ts";
import { type ChosenCluster, DEV_ADDRESSES, isProfileFor } from "./choose-cluster.ts";
import type { Profile } from "./profile.ts";

/**
 * The names of the client's options in its messages, and their flags. Settings of brokers, such as
 * `auth.allowPlaintext`, stay.
 */
const FLAGS: readonly (readonly [option: RegExp, flag: string])[] = [
  [/(?<![.\w/])caFile\b/g, "--ca-file"],
  [/(?<![.\w/])certFile\b/g, "--cert-file"],
  [/(?<![.\w/])keyFile\b/g, "--key-file"],
  [/(?<![.\w/])serverName\b/g, "--server-name"],
  [/(?<![.\w/])allowPlaintext\b/g, "--allow-plaintext"],
  [/\bset tls\b(?!\.)/g, "set --tls"],
];

/**
 * Rewords an error of the client for the user of a command, and adds what this user can do. Returns other errors
 * unchanged.
 */
export function withRemedy(thrown: unknown, cluster: ChosenCluster, profile: Profile): unknown {
  if (!(thrown instanceof QuireError)) return thrown;
  const { reason, message, details } = thrown;
  if (reason === "BROKER_UNREACHABLE" && cluster.brokers === DEV_ADDRESSES) {
    return new QuireError(
      reason,
      `${message}. Start a cluster with quire dev, or name the brokers of another one with --brokers`,
      { details, cause: thrown },
    );
  }
  if (thrown.status !== "UNAUTHENTICATED" && details["option"] !== "tls") return thrown;
  const reworded = FLAGS.reduce((text, [option, flag]) => text.replace(option, flag), message);
  return new QuireError(reason, [reworded, ...adviceFor(thrown, cluster, profile)].join("\n"), {
    details,
    cause: thrown,
  });
}

function adviceFor({ reason }: QuireError, cluster: ChosenCluster, profile: Profile): string[] {
  const { name, settings, isChosen } = profile;
  if (settings?.brokers !== undefined && !isChosen && !isProfileFor(profile, cluster.brokers)) {
    return [`profile ${name} was not used, because it is for ${settings.brokers.join(", ")}`];
  }
  const login = `quire login${isChosen ? ` --profile ${name}` : ""}`;
  if (reason === "CREDENTIALS_REQUIRED") return ["a script can set QUIRE_TOKEN, or QUIRE_USER and QUIRE_PASSWORD"];
  if (reason === "ENCRYPTION_REQUIRED" && cluster.tls !== true)
    return ["for a private authority, give its certificate with --ca-file; for a public one, --tls is enough"];
  const isStored = cluster.token !== undefined && cluster.token === settings?.token;
  return isStored && reason.startsWith("CREDENTIALS_") ? [`the token is from profile ${name}; run ${login} again`] : [];
}
