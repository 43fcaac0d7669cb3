import type { ConnectOptions } from "./options/connect-options.ts";
import type { Quire } from "./quire.ts";

/** `ConnectOptions.brokers` stays a list, because programs read it. */
type Addresses = string | readonly string[];
type LooseOptions = Omit<ConnectOptions, "brokers"> & { readonly brokers: Addresses };

/** Takes `brokers` as one string with commas, such as the value of a variable. */
export function connect(options: LooseOptions & { readonly brokers: string }): Promise<Quire>;
/** Short for `connect({ ...options, brokers })`: `connect("localhost:9701")`. */
export function connect(brokers: Addresses, options?: Omit<ConnectOptions, "brokers">): Promise<Quire>;
/**
 * Connects to a cluster. Resolves when a broker has sent the cluster metadata. An open client keeps the process alive
 * until it is closed. The first call also loads gRPC and most of the client, so that a program that imports the package
 * and never connects does not pay for them.
 *
 * @throws QuireError INVALID_SETTING if an option is invalid; INVALID_NAME if `producer` is not a valid name;
 *   UNSUPPORTED if the compression cannot be loaded; BROKER_UNREACHABLE, or the last error of a broker, if no broker
 *   sends the metadata within `connectTimeoutMs`. Without waiting for this limit: TLS_FAILED if TLS fails with every
 *   broker; ENCRYPTION_REQUIRED, CREDENTIALS_REQUIRED, CREDENTIALS_REFUSED, CREDENTIALS_EXPIRED; INVALID_SETTING if
 *   every address is the port of another protocol; FEATURE_LEVEL_UNSUPPORTED if the cluster is below feature level 11
 */
export function connect(options: ConnectOptions): Promise<Quire>;
export async function connect(
  first: LooseOptions | Addresses,
  others?: Omit<ConnectOptions, "brokers">,
): Promise<Quire> {
  const given = snapshotOf((isAddresses(first) ? { ...others, brokers: first } : first) as ConnectOptions);
  const client = await import("./connect.ts");
  return await client.connect(given);
}

const isAddresses = (value: unknown): value is Addresses => typeof value === "string" || Array.isArray(value);

/**
 * A program may change its options for the next client while this one loads. Other values than plain objects are left
 * to the checks.
 */
function snapshotOf(options: ConnectOptions): ConnectOptions {
  if (typeof options !== "object" || options === null || Object.getPrototypeOf(options) !== Object.prototype)
    return options;
  return { ...options, ...(Array.isArray(options.brokers) && { brokers: [...options.brokers] }) };
}
