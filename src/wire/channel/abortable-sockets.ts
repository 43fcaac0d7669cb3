/**
 * Lets a channel destroy its sockets. When grpc-js closes a channel, it leaves a socket open that still connects, waits
 * for the first answer, or has bytes that the other side does not read. Such a socket can keep the process alive for
 * minutes.
 *
 * grpc-js does not expose its sockets, but passes each address from its resolver to `net.connect` as the options. This
 * resolver adds the option `signal`.
 */
import { setMaxListeners } from "node:events";
import { type ChannelOptions, experimental } from "@grpc/grpc-js";

const SCHEME = "quire-abortable";
const SIGNAL_OPTION = "quire.socket_signal";

class AbortableResolver implements experimental.Resolver {
  readonly #dns: experimental.Resolver;

  constructor({ path }: experimental.GrpcUri, listener: experimental.ResolverListener, options: ChannelOptions) {
    const signal: AbortSignal = options[SIGNAL_OPTION];
    const withSignal = ({ addresses }: experimental.Endpoint): experimental.Endpoint => ({
      addresses: addresses.map((address) => ({ ...address, signal })),
    });
    this.#dns = experimental.createResolver(
      { scheme: "dns", path },
      (endpoints, ...rest) =>
        listener(endpoints.ok ? { ok: true, value: endpoints.value.map(withSignal) } : endpoints, ...rest),
      options,
    );
  }

  static getDefaultAuthority({ path }: experimental.GrpcUri): string {
    return path;
  }

  updateResolution(): void {
    this.#dns.updateResolution();
  }

  destroy(): void {
    this.#dns.destroy();
  }
}

experimental.registerResolver(SCHEME, AbortableResolver);

/**
 * Returns the target and the options of a channel whose sockets are destroyed when `signal` is aborted. The channel
 * shares no connection with others.
 */
export function abortableSockets(
  address: string,
  options: ChannelOptions,
  signal: AbortSignal,
): { target: string; options: ChannelOptions } {
  // Each socket adds listeners, and a name can have many addresses.
  setMaxListeners(0, signal);
  return {
    target: `${SCHEME}:${address}`,
    options: { ...options, "grpc.use_local_subchannel_pool": 1, [SIGNAL_OPTION]: signal },
  };
}
