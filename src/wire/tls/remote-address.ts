import { isIPv6, type Socket } from "node:net";

/** Gives a load balancer's connection the address of its client, by hiding Node's getters. */
export function setRemoteAddress(
  socket: Socket,
  { host, port }: { readonly host: string; readonly port: number },
): void {
  Object.defineProperties(socket, {
    remoteAddress: { value: host },
    remotePort: { value: port },
    remoteFamily: { value: isIPv6(host) ? "IPv6" : "IPv4" },
  });
}

/** A TLS socket asks the system for its address, and not the socket below it. */
export function inheritRemoteAddress(socket: Socket, below: Socket): void {
  if (Object.hasOwn(below, "remoteAddress"))
    setRemoteAddress(socket, { host: below.remoteAddress ?? "", port: below.remotePort ?? 0 });
}
