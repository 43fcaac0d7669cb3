/**
 * Turns the idempotency key of an Append into an idempotent producer whose only batch has the sequence 0. The replicas
 * then recognise a retry like that of any producer, so keys need no state of their own.
 */
import { createHash } from "node:crypto";
import { idOfKey, KEY_NUMBERS } from "../base/access/producer-owner.ts";
import { crc32 } from "../base/algorithms/crc32.ts";
import { QuireError } from "../base/errors.ts";
import type { OfferedBatch } from "../core/broker/data-plane-port.ts";
import type { AppendRecordMessage } from "../wire/generated/messages.ts";
import { refuseField } from "./validate.ts";

const KEY_BYTES_MAX = 256;
const EPOCHS = 2 ** 30;

type Content = Pick<AppendRecordMessage, "key" | "value">;

/** The length tells where one field ends, and an absent one from an empty one. */
const checksumWith = (checksum: number, bytes: Buffer | undefined): number =>
  bytes === undefined ? (checksum + 1) >>> 0 : crc32(bytes, (checksum + 2 + bytes.length) >>> 0);

export interface KeyedRequest {
  readonly producer: Pick<OfferedBatch, "producerId" | "producerEpoch" | "baseSequence">;
  /** Chooses the partition of the records without a key, so that a retry reaches the same one. */
  readonly spread: number;
}

/**
 * The id is a hash of the key. The epoch also covers the keys and values of the records, so a leader refuses other
 * records with a known key instead of dropping them. In a full table, about one new key in a billion meets a known id,
 * and is refused in the same way.
 *
 * @throws QuireError INVALID_FIELD
 */
export function keyedRequest(key: string, user: string | undefined, records: readonly Content[]): KeyedRequest {
  const bytes = Buffer.byteLength(key);
  if (bytes === 0 || bytes > KEY_BYTES_MAX)
    refuseField("idempotency_key", `has ${bytes} bytes`, `use 1 to ${KEY_BYTES_MAX}, for example a random UUID`);
  const hash = createHash("sha256")
    .update(JSON.stringify([user, key]))
    .digest();
  let checksum = hash.readUInt32BE(6);
  for (const record of records) checksum = checksumWith(checksumWith(checksum, record.key), record.value);
  return {
    producer: {
      producerId: idOfKey(hash.readUIntBE(0, 6) % KEY_NUMBERS, user),
      producerEpoch: checksum % EPOCHS,
      baseSequence: 0,
    },
    spread: hash.readUInt32BE(10),
  };
}

/** Replaces a refusal that speaks of the producer, which the caller has never seen. */
export function inTermsOfKey(error: QuireError): QuireError {
  if (error.reason !== "INVALID_FIELD" || !("baseSequence" in error.details)) return error;
  const message = "the idempotency key was used for other records; repeat that request exactly, or use a new key";
  return new QuireError("INVALID_FIELD", message, { details: { field: "idempotency_key" } });
}
