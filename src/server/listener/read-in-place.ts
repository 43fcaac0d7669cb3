/**
 * Lets the system write large requests straight into their final memory. Node otherwise allocates 64 KiB for each read,
 * from which the reader copies.
 *
 * This is the option `onread` of `net.Socket`, which a server cannot pass to the sockets that it accepts. The module
 * therefore sets the private fields of that option. A socket without them keeps the ordinary path, like one with TLS.
 * `test/server/listener/read-in-place.test.ts` fails if a release of Node no longer has them.
 */

import { Socket } from "node:net";
import { KIB } from "../../base/limits.ts";
import { ownBuffer } from "../../base/own-buffer.ts";
import type { RequestReader } from "./request-reader.ts";
import type { ByteSocket } from "./socket-port.ts";

/** A connection changes to this path when a request lacks this many bytes. There is no way back. */
const MISSING_BYTES_MIN = 64 * KIB;
/** Takes the bytes between large requests. All sockets share it, because each read is copied out at once. */
const shared = ownBuffer(16 * KIB);

type Room = Pick<RequestReader, "room">;

interface SocketInternals {
  readonly _handle?: { useUserBuffer?(buffer: Buffer): void } | null;
}

/**
 * Call it after adding the `data` listener that passes each chunk to `reader`. That listener goes on receiving all
 * bytes.
 */
export function readInPlace(socket: ByteSocket, reader: Room): void {
  if (!(socket instanceof Socket) || "encrypted" in socket) return;
  const check = (): void => {
    // Bytes that wait in the stream would be overtaken.
    if (socket.readableLength > 0 || (reader.room()?.length ?? 0) < MISSING_BYTES_MIN) return;
    socket.off("data", check);
    setOnRead(socket, reader);
  };
  socket.on("data", check);
}

function setOnRead(socket: Socket, reader: Room): void {
  const symbols = Object.getOwnPropertySymbols(socket);
  const [buffer, callback, generator] = ["kBuffer", "kBufferCb", "kBufferGen"].map((name) =>
    symbols.find(({ description }) => description === name),
  );
  const handle = (socket as SocketInternals)._handle;
  if (!buffer || !callback || !generator || handle?.useUserBuffer === undefined) return;
  // Node asks for the memory of the next read right after each read.
  const next = (): Buffer => reader.room() ?? shared;
  const received = (bytes: number, into: Buffer): boolean => {
    const chunk = into.subarray(0, bytes);
    socket.emit("data", into === shared ? Buffer.from(chunk) : chunk);
    return !socket.isPaused();
  };
  const first = next();
  Object.assign(socket, { [buffer]: first, [callback]: received, [generator]: next });
  handle.useUserBuffer(first);
}
