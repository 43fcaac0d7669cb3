/** Matches `host:port`. An IPv6 host is in brackets. */
const ADDRESS = /^(\[[0-9a-f:.]+\]|[a-z0-9](?:[a-z0-9._-]*[a-z0-9])?):(\d{1,5})$/i;

/**
 * Returns the problem with an address, or undefined if the address is valid. `portMin` is 0 for an address to listen
 * on, where port 0 selects any free port.
 */
export function addressProblem(address: string, { portMin }: { portMin: 0 | 1 }): string | undefined {
  const port = ADDRESS.exec(address)?.[2];
  if (port === undefined) return "is not host:port (an IPv6 host needs brackets: [::1]:9701)";
  return Number(port) < portMin || Number(port) > 65_535 ? `has a port outside ${portMin} to 65535` : undefined;
}

/** Returns the host of `host:port`. An IPv6 host keeps its brackets. */
export const hostOf = (address: string): string => address.slice(0, address.lastIndexOf(":"));

/**
 * Whether only this machine reaches `host`. Other names than `localhost` do not count, because their addresses can
 * change.
 */
export const isLoopbackHost = (host: string): boolean => /^(localhost|127(\.\d{1,3}){3}|\[[0:]*:0*1\])$/i.test(host);

export const portOf = (address: string): number => Number(address.slice(address.lastIndexOf(":") + 1));

/** An IPv6 host loses its brackets. */
export const splitAddress = (address: string): { readonly host: string; readonly port: number } => ({
  host: hostOf(address).replace(/^\[|\]$/g, ""),
  port: portOf(address),
});

/** Whether `host:port` means all interfaces. A server can listen there, but no client can dial it. */
export const isWildcard = (address: string): boolean => ["0.0.0.0", "[::]"].includes(hostOf(address));

/**
 * Returns the host name of a `Host` header or an address, in lower case, without port, brackets and the dot at the end.
 */
export const hostNameOf = (host: string): string =>
  host
    .replace(/:\d*$/, "")
    .replace(/^\[(.*)\]$/, "$1")
    .replace(/\.$/, "")
    .toLowerCase();
