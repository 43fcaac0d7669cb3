import assert from "node:assert/strict";
import { test } from "node:test";
import {
  encodeRequest,
  encodeResponse,
  readRequestBody,
  readRequestHeader,
  readResponseBody,
} from "../../../../src/protocols/kafka/protocol/headers.ts";
import { KafkaReader } from "../../../../src/protocols/kafka/protocol/reader.ts";
import * as fc from "../../../support/fast-check.ts";
import {
  decodeAssignment,
  decodeSubscription,
  encodeAssignment,
  encodeSubscription,
} from "../listener/consumer-protocol.ts";
import { ALL_CODECS } from "./generated/all-codecs.ts";
import { messageOf, versionsOf } from "./messages.ts";

const RUNS = { numRuns: 15 };

/** Checks that `read` has each value of `written`. It also has the defaults of the fields that the version lacks. */
function assertContains(read: unknown, written: unknown): void {
  if (typeof written !== "object" || written === null || Buffer.isBuffer(written))
    return assert.deepEqual(read, written);
  if (Array.isArray(written)) assert.equal((read as unknown[]).length, written.length);
  for (const [key, value] of Object.entries(written)) assertContains((read as Record<string, unknown>)[key], value);
}

/** Reads a whole message after its length, and checks that no byte is left. */
function readAll<Value>(parts: Buffer[], read: (reader: KafkaReader) => Value): Value {
  const reader = new KafkaReader(Buffer.concat(parts));
  assert.equal(reader.int32(), reader.remaining);
  const value = read(reader);
  assert.equal(reader.remaining, 0);
  return value;
}

for (const { broker, client } of ALL_CODECS) {
  test(`${broker.name}: in every version, each side reads what the other has written, also with all fields omitted`, async () => {
    for (const apiVersion of versionsOf(broker)) {
      const header = { apiKey: broker.key, apiVersion, correlationId: 7, clientId: "tester" };
      const checkRequest = (request: object): void =>
        readAll(encodeRequest(client, header, request), (reader) => {
          assert.deepEqual(readRequestHeader(reader), header);
          assertContains(readRequestBody(broker, reader, apiVersion), request);
        });
      const checkResponse = (response: object): void =>
        readAll(encodeResponse(broker, header, response), (reader) => {
          assert.equal(reader.int32(), header.correlationId);
          assertContains(readResponseBody(client, reader, apiVersion), response);
        });
      await fc.assert(fc.property(messageOf(`${broker.name}Request`, apiVersion), checkRequest), {
        ...RUNS,
        examples: [[{}]],
      });
      await fc.assert(fc.property(messageOf(`${broker.name}Response`, apiVersion), checkResponse), {
        ...RUNS,
        examples: [[{}]],
      });
    }
  });
}

test("subscriptions and assignments are read in every version, also in one that is not known yet", async () => {
  for (const version of [0, 1, 2, 3, 4]) {
    const subscriptions = messageOf("ConsumerProtocolSubscription", version);
    const assignments = messageOf("ConsumerProtocolAssignment", version);
    const check = (subscription: object, assignment: object): void => {
      assertContains(decodeSubscription(encodeSubscription(subscription, version)), subscription);
      assertContains(decodeAssignment(encodeAssignment(assignment, version)), assignment);
    };
    await fc.assert(fc.property(subscriptions, assignments, check), RUNS);
  }
  assert.equal(decodeAssignment(Buffer.alloc(0)), undefined);
  assert.equal(decodeSubscription(Buffer.from("bytes of another protocol")), undefined);
});
