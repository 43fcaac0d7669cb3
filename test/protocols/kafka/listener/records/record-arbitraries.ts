import { limits } from "../../../../../src/base/limits.ts";
import * as fc from "../../../../support/fast-check.ts";
import type { KafkaRecord } from "../../../../support/kafka-records.ts";

const bytes = fc
  .oneof(fc.uint8Array({ maxLength: 4 }), fc.uint8Array({ minLength: 40, maxLength: 200 }))
  .map((array) => Buffer.from(array));
const orNull = fc.option(bytes, { freq: 3 });
const text = fc.string({ unit: "grapheme", maxLength: 3 }).map((key) => Buffer.from(key));
const header = fc.record({ key: fc.oneof(text, bytes), value: orNull }, { noNullPrototype: true });
const timestampMs = fc.oneof(fc.integer({ min: -1, max: 200 }), fc.integer({ min: 0, max: limits.timestampMsMax }));

/** The records of a batch, with nulls, empty fields, header keys that are not text, and timestamps in any order. */
export const kafkaRecords: fc.Arbitrary<KafkaRecord[]> = fc.array(
  fc.record(
    { key: orNull, value: orNull, headers: fc.array(header, { maxLength: 3 }), timestampMs },
    { noNullPrototype: true },
  ),
  { minLength: 1, maxLength: 5 },
);
