import type { Duplex } from "node:stream";
import { RequestCode } from "../../../../src/protocols/rocketmq/listener/remoting/command.ts";
import { frameBytes, parseFrame, propertiesText, type RawFrame, signedFields, type Texts } from "./remoting-frames.ts";

export interface RemotingOptions {
  /** Signs every request. */
  readonly key?: { readonly id: string; readonly secret: string } | undefined;
  readonly isBinary?: boolean;
  /** Only in JSON headers. Default: JAVA. */
  readonly language?: string;
  /** Default: that of Java 5.3.2. */
  readonly version?: number;
  /** Real clients number their requests through all connections. Default: a counter for this connection. */
  readonly nextOpaque?: () => number;
}

export type RawFields = Readonly<Record<string, string | number | bigint | boolean | undefined>>;
/** An object is sent as JSON. */
export type RawBody = Buffer | string | object;

export interface SendOptions {
  readonly queueId?: number;
  readonly properties?: Texts;
  readonly producerGroup?: string;
  /** By the short names of request 310. */
  readonly fields?: RawFields;
}

export class ConnectionClosed extends Error {}

export const sendFields = (
  topic: string,
  { queueId = 0, properties = {}, producerGroup = "producers", fields }: SendOptions = {},
): RawFields => ({
  a: producerGroup,
  b: topic,
  e: queueId,
  f: 0,
  g: 1,
  h: 0,
  i: propertiesText(properties),
  ...fields,
});

/** One connection, on TCP, TLS or the simulated network. It has no timeouts and no retries. */
export class RemotingClient {
  readonly socket: Duplex;
  /** The commands that the broker has sent, oldest first. */
  readonly commands: RawFrame[] = [];
  readonly closed: Promise<void>;
  /** Takes the commands in place of `commands`. */
  onCommand: ((command: RawFrame) => void) | undefined;
  isClosed = false;
  readonly #options: RemotingOptions;
  readonly #waiting = new Map<number, (answer: RawFrame | undefined) => void>();
  #opaque = 0;
  #chunks: Buffer[] = [];
  #missingBytes = 4;

  constructor(socket: Duplex, options: RemotingOptions = {}) {
    this.socket = socket;
    this.#options = options;
    socket.on("data", (chunk: Buffer) => this.#receive(chunk)).on("error", () => {});
    socket.on("end", () => socket.destroy()).resume();
    this.closed = new Promise((resolve) => {
      socket.on("close", () => {
        this.isClosed = true;
        for (const settle of this.#waiting.values()) settle(undefined);
        resolve();
      });
    });
  }

  /** Resolves with the answer, whatever its code. Rejects with `ConnectionClosed`. */
  request(code: number, fields: RawFields = {}, body: RawBody = ""): Promise<RawFrame> {
    return new Promise((resolve, reject) => {
      const settle = (answer: RawFrame | undefined): void =>
        answer === undefined ? reject(new ConnectionClosed("the connection is closed")) : resolve(answer);
      if (this.isClosed) settle(undefined);
      else this.#waiting.set(this.#write(code, 0, fields, body), settle);
    });
  }

  oneWay(code: number, fields: RawFields = {}, body: RawBody = ""): void {
    this.#write(code, 2, fields, body);
  }

  /** Answers a command of the broker with SUCCESS. */
  confirm(command: RawFrame): void {
    this.socket.write(frameBytes({ ...command, code: 0, flag: 1, fields: {}, body: Buffer.alloc(0) }));
  }

  route(topic: string): Promise<RawFrame> {
    return this.request(RequestCode.GET_ROUTEINFO_BY_TOPIC, { topic });
  }

  send(topic: string, body: Buffer | string, options?: SendOptions): Promise<RawFrame> {
    return this.request(RequestCode.SEND_MESSAGE_V2, sendFields(topic, options), body);
  }

  /** Closes after the bytes that were written. */
  end(): void {
    this.socket.end();
  }

  close(): void {
    this.socket.destroy();
  }

  #write(code: number, flag: number, given: RawFields, content: RawBody): number {
    const { key, isBinary = false, version = 477 } = this.#options;
    const body = Buffer.isBuffer(content)
      ? content
      : Buffer.from(typeof content === "string" ? content : JSON.stringify(content));
    const texts = Object.fromEntries(
      Object.entries(given).flatMap(([name, value]) => (value === undefined ? [] : [[name, String(value)]])),
    );
    const fields = key === undefined ? texts : signedFields(texts, body, key);
    const opaque = this.#options.nextOpaque?.() ?? ++this.#opaque;
    if (this.socket.writable)
      this.socket.write(
        frameBytes({ code, opaque, flag, version, remark: "", fields, body, isBinary }, this.#options.language),
      );
    return opaque;
  }

  #receive(chunk: Buffer): void {
    this.#chunks.push(chunk);
    this.#missingBytes -= chunk.length;
    if (this.#missingBytes > 0) return;
    let bytes = Buffer.concat(this.#chunks);
    const frameEnd = (): number => 4 + (bytes.length < 4 ? 0 : bytes.readInt32BE());
    for (let end = frameEnd(); end <= bytes.length; end = frameEnd()) {
      const frame = parseFrame(bytes.subarray(4, end));
      bytes = bytes.subarray(end);
      if (frame.flag & 1) {
        this.#waiting.get(frame.opaque)?.(frame);
        this.#waiting.delete(frame.opaque);
      } else if (this.onCommand === undefined) this.commands.push(frame);
      else this.onCommand(frame);
    }
    this.#chunks = [bytes];
    this.#missingBytes = frameEnd() - bytes.length;
  }
}
