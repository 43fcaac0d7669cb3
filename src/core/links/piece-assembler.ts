import { limits } from "../../base/limits.ts";
import { ownBuffer } from "../../base/own-buffer.ts";
import { MalformedError } from "../../wire/protobuf/proto-reader.ts";
import type { Piece } from "./peer-message-codec.ts";

/**
 * Joins the pieces that arrive on one incoming stream. They arrive in order and for one message at a time, which bounds
 * the memory.
 */
export class PieceAssembler {
  #message: Buffer | undefined;
  #bytes = 0;

  /**
   * Returns the whole message after its last piece. A first piece discards an unfinished message, because the sender
   * drops its queue when the link goes down.
   *
   * @throws MalformedError if the piece does not continue its message, or if the message is too large
   */
  accept({ messageBytes, offset, data }: Piece): Buffer | undefined {
    if (offset === 0) {
      const limit = limits.largeMessageBytes;
      if (messageBytes < 1 || messageBytes > limit)
        throw new MalformedError(`a message in pieces has ${messageBytes} bytes; it must have 1 to ${limit}`);
      this.#message = ownBuffer(messageBytes);
      this.#bytes = 0;
    }
    const message = this.#message;
    if (message?.length !== messageBytes || offset !== this.#bytes || offset + data.length > messageBytes) {
      throw new MalformedError(`a piece at byte ${offset} of ${messageBytes} does not continue the piece before it`);
    }
    message.set(data, offset);
    this.#bytes += data.length;
    if (this.#bytes < messageBytes) return undefined;
    this.#message = undefined;
    return message;
  }
}
