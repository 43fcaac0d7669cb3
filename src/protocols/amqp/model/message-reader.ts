/** Reads the records of a lease as messages. */
import { fieldSize, RecordsCursor } from "../../../wire/codecs/records-codec.ts";
import type { AmqpMessage } from "./message.ts";
import { messageOfRecord } from "./message-record.ts";

/**
 * The messages of one publisher often differ only in their bodies. Such a message shares the decoded properties of its
 * predecessor, because decoding them costs more than the rest of a delivery.
 */
export class MessageReader {
  readonly #records: Buffer;
  readonly #cursor: RecordsCursor;
  readonly #queue: string;
  /** The last decoded record that begins with its value, and the range of its other fields. */
  #decoded: { readonly message: AmqpMessage; readonly start: number; readonly end: number } | undefined;

  constructor(records: Buffer, queue: string) {
    this.#records = records;
    this.#cursor = new RecordsCursor(records);
    this.#queue = queue;
  }

  /** There must be a further record. @throws QuireError CORRUPT_BATCH */
  next(): AmqpMessage {
    const cursor = this.#cursor;
    cursor.next();
    const { value, valueEnd: start, end } = cursor;
    const beginsWithValue = value !== undefined && fieldSize(value.length) + end - start === cursor.bytes;
    const decoded = this.#decoded;
    if (
      beginsWithValue &&
      decoded &&
      this.#records.compare(this.#records, decoded.start, decoded.end, start, end) === 0
    )
      return { ...decoded.message, body: value };
    const message = messageOfRecord({ key: cursor.key, value, headers: cursor.headers() }, this.#queue);
    if (beginsWithValue) this.#decoded = { message, start, end };
    return message;
  }
}
