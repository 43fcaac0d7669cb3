import type { Logger } from "../../base/ports.ts";
import { type ConnectOptions, connect, type Quire } from "../index.ts";
import { checkNames, refuse } from "../options/option-checks.ts";

/** A client that the application has connected itself, such as one of a test cluster. */
export interface ExistingClient {
  readonly client: Quire;
  /** Whether the client is closed with the application. Default: false. */
  readonly closeClient?: boolean;
}

/** The options of `connect`, or an existing client. */
export type ClientSource = ConnectOptions | ExistingClient;

/** @internal */
export interface OpenedClient {
  readonly quire: Quire;
  /** Closes the client, unless it belongs to somebody else. */
  close(timeoutMs: number | undefined): Promise<void>;
}

/**
 * @param defaults options of `connect` that apply unless `source` has them
 * @throws QuireError the errors of `connect`
 * @internal
 */
export async function openClient(
  source: ClientSource,
  defaults: { readonly logger: Logger; readonly connectTimeoutMs?: number },
): Promise<OpenedClient> {
  if (!("client" in source)) {
    if (!("brokers" in source))
      refuse(
        "brokers",
        "neither brokers nor client is given; pass the options of connect, or an existing client as { client }",
      );
    const given = Object.fromEntries(Object.entries(source).filter(([, value]) => value !== undefined));
    const quire = await connect({ ...source, ...defaults, ...given });
    return { quire, close: (timeoutMs) => quire.close(limitOf(timeoutMs)) };
  }
  checkNames("an existing client", source, ["client", "closeClient"]);
  const { client, closeClient = false } = source;
  if (typeof client?.topic !== "function")
    refuse("client", "client is not a client of Quire; pass the awaited result of connect");
  return {
    quire: client,
    close: async (timeoutMs) => (closeClient ? await client.close(limitOf(timeoutMs)) : undefined),
  };
}

const limitOf = (timeoutMs: number | undefined): { readonly timeoutMs?: number } =>
  timeoutMs === undefined ? {} : { timeoutMs };
