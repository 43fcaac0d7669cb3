import { ownBuffer, ownCopy } from "../../../../base/own-buffer.ts";
import { Code, MqttRefusal, malformed } from "../reason-codes.ts";
import { FieldReader, hex, varintBytes } from "./fields.ts";
import { type ClientPacket, type Dialect, Head, NO_BYTES, type Version } from "./packets.ts";
import { readConnect, readDialect, readPacket } from "./read-packet.ts";

const TLS_HANDSHAKE = 0x16;

/**
 * Cuts the bytes of a client into packets, of which exactly the first is CONNECT. Its memory follows the bytes that
 * have arrived, never an announced length.
 */
export class PacketReader {
  /** The size of the packet that `next` has just returned or waits for. 0 if it is unknown. */
  packetBytes = 0;
  readonly #bytesMax: number;
  #dialect: Dialect | undefined;
  /** Bytes before `#end` never change, because payloads refer to them. */
  #buffer = NO_BYTES;
  #at = 0;
  #end = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** Known from the first fields of CONNECT, even if the others are malformed. */
  get version(): Version | undefined {
    return this.#dialect?.version;
  }

  get bufferedBytes(): number {
    return this.#end - this.#at;
  }

  add(chunk: Buffer): void {
    const kept = this.bufferedBytes;
    if (kept === 0) return this.#use(chunk);
    if (this.#end + chunk.length > this.#buffer.length) {
      const larger = ownBuffer(kept + Math.max(kept, chunk.length));
      this.#use(larger, this.#buffer.copy(larger, 0, this.#at, this.#end));
    }
    this.#end += chunk.copy(this.#buffer, this.#end);
  }

  clear(): void {
    this.#use(NO_BYTES);
  }

  /** Returns undefined until the next packet is complete. @throws MqttRefusal */
  next(): ClientPacket | undefined {
    this.packetBytes = 0;
    if (this.bufferedBytes === 0) return undefined;
    const head = this.#buffer[this.#at] as number;
    if (this.version === undefined && head !== Head.connect) {
      throw malformed(
        head === TLS_HANDSHAKE
          ? "the client uses TLS, but tls.certFile is not set"
          : `the first packet begins with ${hex(head)}, so it is no CONNECT`,
      );
    }
    const fields = this.#takeFields();
    // A few remaining bytes must not keep a large buffer in memory.
    if (this.bufferedBytes === 0) this.clear();
    else if (fields === undefined ? this.#at > 0 : 2 * this.packetBytes > this.#buffer.length)
      this.#use(ownCopy(this.#buffer.subarray(this.#at, this.#end)));
    if (fields === undefined) return undefined;
    const packet = this.#read(head, fields);
    if (fields.remaining > 0)
      throw malformed(`${packet.kind.toUpperCase()} has ${fields.remaining} bytes behind its last field`);
    return packet;
  }

  #read(head: number, fields: FieldReader): ClientPacket {
    if (this.#dialect !== undefined) return readPacket(head, fields, this.#dialect);
    this.#dialect = readDialect(fields);
    return readConnect(fields, this.#dialect);
  }

  #takeFields(): FieldReader | undefined {
    let length = 0;
    let count = 0;
    for (let byte = 0x80; byte >= 0x80; count++) {
      if (count === 4) throw malformed("the length of a packet has more than 4 bytes");
      if (count + 1 >= this.bufferedBytes) return undefined;
      byte = this.#buffer[this.#at + 1 + count] as number;
      length |= (byte & 0x7f) << (7 * count);
    }
    // MQTT 3.1.1 does not demand the shortest form.
    if (this.version === 5 && varintBytes(length) !== count)
      throw malformed("the length of a packet has more bytes than it needs");
    const bytes = 1 + count + length;
    if (bytes > this.#bytesMax)
      throw new MqttRefusal(
        Code.tooLarge,
        "too_large",
        `a packet has ${bytes} bytes; the limit is ${this.#bytesMax} (mqtt.packetBytesMax)`,
      );
    this.packetBytes = bytes;
    if (bytes > this.bufferedBytes) return undefined;
    this.#at += bytes;
    return new FieldReader(this.#buffer, this.#at - length, this.#at);
  }

  #use(buffer: Buffer, end = buffer.length): void {
    this.#buffer = buffer;
    this.#at = 0;
    this.#end = end;
  }
}
