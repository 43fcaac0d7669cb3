import assert from "node:assert/strict";
import { test } from "node:test";
import { status } from "@grpc/grpc-js";
import { LOOKUP_MS, type MethodRow, onlyFor, unary, withParts } from "../../src/api/method-row.ts";
import { createMethodTable, rowsFor } from "../../src/api/method-table.ts";
import { anyUser } from "../../src/api/security/needs.ts";
import type { ServerEdge } from "../../src/api/server-edge.ts";
import { transactionService } from "../../src/wire/services.ts";
import { PlainClient } from "../system/plain-client.ts";
import { startEdge } from "./edge-fixture.ts";

const countsOwnBroker: MethodRow<ServerEdge & { readonly missing: number }> = unary(
  transactionService.CountHalfMessages,
  {
    deadlineMs: LOOKUP_MS,
    writes: false,
    needs: anyUser,
    handle: async ({ view, missing }) => ({ unreportedBrokers: [view.self, missing] }),
  },
);
const rows = withParts({ missing: 7 }, [countsOwnBroker]);

test("a broker without protocols answers their methods with UNIMPLEMENTED, and serves the others of the same service", async (context) => {
  const client = new PlainClient((await startEdge(context)).server.address);
  context.after(() => client.close());
  for (const method of [
    "TransactionService.CountHalfMessages",
    "BackupService.ListMqttSources",
    "MqttService.GetMqttSummary",
    "AmqpService.ListAmqpObjects",
  ])
    await assert.rejects(client.ask(`quire.v1.${method}`, {}), { code: status.UNIMPLEMENTED }, method);
  await assert.rejects(client.ask("quire.v1.BackupService.PauseCommits", {}), { code: status.INVALID_ARGUMENT });
});

test("the handler of a protocol's row gets the edge and the protocol's parts", async (context) => {
  const client = new PlainClient((await startEdge(context, { methods: createMethodTable(rows) })).server.address);
  context.after(() => client.close());
  assert.deepEqual((await client.ask("quire.v1.TransactionService.CountHalfMessages", {})).unreported_brokers, [1, 7]);
});

test("a second row cannot replace the permissions of a method", () => {
  assert.throws(() => createMethodTable([...rows, ...rows]), /two rows/);
});

test("clients reach no internal method, and brokers none that is only for clients", () => {
  const table = createMethodTable(onlyFor("clients", rows));
  const pathsFor = (server: "clients" | "brokers"): string[] => rowsFor(server, table).map(({ method }) => method.path);
  assert.ok(pathsFor("clients").every((path) => path.startsWith("/quire.v1.")));
  assert.ok(pathsFor("clients").includes(transactionService.CountHalfMessages.path));
  assert.ok(!pathsFor("brokers").includes(transactionService.CountHalfMessages.path));
});
