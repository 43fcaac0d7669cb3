/** A connection of a simulated client. The numbers of its requests belong to the process, as in Java. */
import type { Fields } from "../../../../../src/protocols/rocketmq/listener/remoting/command.ts";
import type { ByteSocket } from "../../../../../src/server/listener/socket-port.ts";
import { frameBytes, parseFrame, type RawFrame } from "../../support/remoting-frames.ts";

export interface Request {
  readonly code: number;
  readonly fields?: Fields;
  /** An object is sent as JSON. */
  readonly body?: Buffer | object;
}

const RESPONSE = 1;
const ONE_WAY = 2;
/** Release 5.3.2. */
const VERSION = 477;

export class ClientConnection {
  isOpen = true;
  readonly #socket: ByteSocket;
  readonly #waiting = new Map<number, (answer: RawFrame | undefined) => void>();
  #bytes = Buffer.alloc(0);

  constructor(socket: ByteSocket, onCommand: (command: RawFrame) => void) {
    this.#socket = socket;
    socket.on("data", (chunk: Buffer) => this.#read(chunk, onCommand));
    for (const event of ["error", "end", "close"]) socket.on(event, () => this.close());
  }

  /** The request is one-way without `answered`, which gets undefined if the connection closes first. */
  send({ code, fields = {}, body }: Request, opaque: number, answered?: (answer: RawFrame | undefined) => void): void {
    if (!this.isOpen) return answered?.(undefined);
    const frame = frameBytes({
      ...{ code, opaque, flag: answered === undefined ? ONE_WAY : 0, version: VERSION, remark: "", isBinary: false },
      fields: Object.fromEntries(Object.entries(fields).map(([name, value]) => [name, String(value)])),
      body: Buffer.isBuffer(body) ? body : Buffer.from(JSON.stringify(body) ?? ""),
    });
    if (answered !== undefined) this.#waiting.set(opaque, answered);
    this.#socket.write(frame);
  }

  /** What is written still arrives. */
  close(): void {
    if (!this.isOpen) return;
    this.isOpen = false;
    this.#socket.destroySoon();
    for (const answered of this.#waiting.values()) answered(undefined);
  }

  #read(chunk: Buffer, onCommand: (command: RawFrame) => void): void {
    this.#bytes = Buffer.concat([this.#bytes, chunk]);
    while (this.isOpen && this.#bytes.length >= 8 && this.#bytes.length >= 4 + this.#bytes.readUInt32BE(0)) {
      const end = 4 + this.#bytes.readUInt32BE(0);
      const frame = parseFrame(this.#bytes.subarray(4, end));
      this.#bytes = this.#bytes.subarray(end);
      if (frame.flag & RESPONSE) {
        this.#waiting.get(frame.opaque)?.(frame);
        this.#waiting.delete(frame.opaque);
      } else onCommand(frame);
    }
  }
}
