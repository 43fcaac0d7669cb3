/** Connects a command to its cluster: the options that select the cluster, and a client that is closed at the end. */
import { QuireError } from "../../base/errors.ts";
import type { ConnectOptions, Quire } from "../../client/index.ts";
import { type ChosenCluster, type ClusterFlags, chooseCluster, clusterOptions } from "../access/choose-cluster.ts";
import { withRemedy } from "../access/connect-remedy.ts";
import { isExposed, type Profile, readProfile } from "../access/profile.ts";
import { printMessage } from "../output/print.ts";
import { durationOf } from "./unit-options.ts";

/** Every command that connects takes these options, but only `quire login --help` lists them. */
export const tlsOptions = {
  "no-direct": {
    type: "boolean",
    describe:
      "Connect only to --brokers, such as a load balancer or a forwarded port. QUIRE_DIRECT=false does the same",
  },
  tls: { type: "boolean", describe: "Use TLS. The next four options imply it. Default: QUIRE_TLS" },
  "ca-file": {
    type: "string",
    requiresArg: true,
    describe: "Certificate of the cluster's authority. Default: QUIRE_CA_FILE, otherwise the public authorities",
  },
  "cert-file": { type: "string", requiresArg: true, describe: "Certificate of the user. Default: QUIRE_CERT_FILE" },
  "key-file": { type: "string", requiresArg: true, describe: "Key of this certificate. Default: QUIRE_KEY_FILE" },
  "server-name": {
    type: "string",
    requiresArg: true,
    describe: "Name in the brokers' certificates, if it is not their host. Default: QUIRE_SERVER_NAME",
  },
  "allow-plaintext": {
    type: "boolean",
    describe: "Send passwords and tokens without TLS. Default: QUIRE_ALLOW_PLAINTEXT",
  },
} as const;

export const hiddenTlsOptions = Object.fromEntries(
  Object.entries(tlsOptions).map(([name, option]) => [name, { ...option, hidden: true }]),
) as unknown as typeof tlsOptions;

export const connectionOptions = {
  brokers: {
    type: "string",
    alias: "b",
    requiresArg: true,
    describe:
      "Addresses of one or more brokers: host:port,… Default: QUIRE_BROKERS, the profile, or the cluster of quire dev",
  },
  profile: {
    type: "string",
    requiresArg: true,
    describe:
      "Profile with brokers, TLS and login. quire login --help lists the other ways to give them, and --no-direct",
  },
  ...hiddenTlsOptions,
  timeout: { type: "string", requiresArg: true, default: "10s", describe: "Give up after this time" },
} as const;

/** The maximum value of `--timeout`. Only `cluster status --wait` accepts a longer time. */
export const TIMEOUT_MS_MAX = 600_000;
const TIMEOUT_MS_MIN = 100;
/**
 * The maximum of the client option `requestTimeoutMs`, which limits each attempt to send a batch. With a longer
 * `--timeout`, an unanswered batch is therefore sent again.
 */
const REQUEST_TIMEOUT_MS_MAX = 10_000;

export interface ConnectionArgs extends ClusterFlags {
  readonly profile?: string | undefined;
  readonly timeout: string;
}

export interface Connection {
  readonly cluster: ChosenCluster;
  readonly profile: Profile;
}

/** @throws QuireError INVALID_SETTING */
export function timeoutMs(timeout: string): number {
  const ms = durationOf("timeout", timeout);
  if (ms === undefined || ms < TIMEOUT_MS_MIN || ms > TIMEOUT_MS_MAX) {
    throw new QuireError("INVALID_SETTING", `--timeout ${timeout} is not a duration from 100ms to 10min`);
  }
  return ms;
}

/** @throws QuireError INVALID_SETTING */
export async function connectionOf(args: Omit<ConnectionArgs, "timeout">): Promise<Connection> {
  const profile = await readProfile(args.profile);
  if (isExposed(profile))
    printMessage(`quire: other users of this machine can read the token in ${profile.path}; run chmod 600 on the file`);
  return { profile, cluster: chooseCluster(args, process.env, profile) };
}

/** Runs `run` with a connected client, and then closes the client. */
export async function withQuire<T>(
  args: ConnectionArgs,
  run: (quire: Quire) => Promise<T>,
  signal?: AbortSignal,
  options: Pick<ConnectOptions, "compression" | "producer"> = {},
): Promise<T> {
  return await withConnection(await connectionOf(args), args.timeout, run, { ...options, ...(signal && { signal }) });
}

/** Like `withQuire`, for a command that chooses the cluster and the credential itself. */
export async function withConnection<T>(
  { cluster, profile }: Connection,
  timeout: string,
  run: (quire: Quire) => Promise<T>,
  options: Pick<ConnectOptions, "compression" | "producer" | "signal"> = {},
): Promise<T> {
  const ms = timeoutMs(timeout);
  // Loaded only here, because `--help` does not need gRPC.
  const { connect } = await import("../../client/index.ts");
  await using quire = await connect({
    ...clusterOptions(cluster),
    connectTimeoutMs: ms,
    adminTimeoutMs: ms,
    deliveryTimeoutMs: ms,
    requestTimeoutMs: Math.min(ms, REQUEST_TIMEOUT_MS_MAX),
    ...options,
  }).catch((thrown: unknown) => {
    throw withRemedy(thrown, cluster, profile);
  });
  try {
    return await run(quire);
  } catch (thrown) {
    throw thrown instanceof QuireError && thrown.status === "UNAUTHENTICATED"
      ? withRemedy(thrown, cluster, profile)
      : thrown;
  }
}
