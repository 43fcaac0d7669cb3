import type { Http2Session } from "node:http2";
import type { Socket } from "node:net";
import type { ServerConnection } from "../transport.ts";

/** @param socket the socket itself, because the proxy in `session.socket` refuses `destroy` */
export const serverConnection = (session: Http2Session, socket: Socket): ServerConnection => ({
  address: `${socket.remoteAddress}:${socket.remotePort}`,
  isEncrypted: session.encrypted === true,
  traffic: socket,
  close: () => session.close(),
  destroy: () => void socket.destroy(),
  onClose: (closed) => void session.once("close", closed),
});
