import assert from "node:assert/strict";
import { test } from "node:test";
import { features } from "../../../../../src/base/feature-level.ts";
import { noOpMetrics } from "../../../../../src/base/ports.ts";
import { serve } from "../../../../../src/protocols/kafka/listener/server/api.ts";
import { ApiTable } from "../../../../../src/protocols/kafka/listener/server/api-table.ts";
import { Session } from "../../../../../src/protocols/kafka/listener/server/session.ts";
import type { ClientCodec } from "../../../../../src/protocols/kafka/protocol/api-codec.ts";
import { EndTxn } from "../../../../../src/protocols/kafka/protocol/generated/end-txn.ts";
import { encodeRequest, LENGTH_BYTES } from "../../../../../src/protocols/kafka/protocol/headers.ts";
import { ApiVersionsClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/api-versions.ts";
import { EndTxnClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/end-txn.ts";

const bytesOf = (codec: ClientCodec<never, unknown>, apiVersion: number): Buffer =>
  Buffer.concat(encodeRequest(codec, { apiVersion, correlationId: 1, clientId: "app" }, {} as never)).subarray(
    LENGTH_BYTES,
  );

test("a client that was offered no new epoch must connect again to end a transaction after the upgrade", () => {
  const view = { featureLevel: features.transactionEpochs.level - 1 };
  const table = new ApiTable([serve(EndTxn, async () => ({}))], noOpMetrics, view as never);
  const connect = () => {
    const client = { login: { isAdmitted: true, mechanisms: [] }, quotaOf: () => ({ isLimited: false }) };
    const session = new Session(table, client as never, new AbortController().signal);
    void session.accept(bytesOf(ApiVersionsClient, 3));
    return (version: number) => () => void session.accept(bytesOf(EndTxnClient, version));
  };
  const older = connect();
  assert.doesNotThrow(older(4));
  view.featureLevel += 1;
  assert.throws(older(4), /must learn its versions again/);
  assert.doesNotThrow(older(3), "a client before Kafka 3.8 has no use for a new connection");
  assert.doesNotThrow(connect()(4));
});
