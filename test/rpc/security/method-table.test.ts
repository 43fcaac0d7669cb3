import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import type { MethodDefinition } from "@grpc/proto-loader";
import { methodTable } from "../../../src/rpc/security/method-table.js";
import { loadProto, protoRoot } from "../../support/load-proto.js";

const files = readdirSync(join(protoRoot, "quire"), { recursive: true, encoding: "utf8" }).filter((file) => file.endsWith(".proto"));
const methods = Object.values(loadProto(files.map((file) => `quire/${file}`)))
  .filter((definition) => !("format" in definition))
  .flatMap((service) => Object.values(service) as MethodDefinition<object, object>[])
  // Brokers call this service in their own name. Their certificates admit them.
  .filter(({ path }) => !path.startsWith("/quire.internal.v1.PeerService/"));

test("every method of the .proto files has a row in the table of permissions, and every row has a method", () => {
  assert.deepEqual([...methodTable.keys()].sort(), methods.map(({ path }) => path).sort());
});

test("the row of a stream has an entry for each field of its request message", () => {
  for (const { path, requestStream, requestType } of methods) {
    const row = methodTable.get(path);
    const fields = (requestType.type as { field: { name: string }[] }).field.map(({ name }) => name);
    assert.deepEqual(row !== undefined && "steps" in row ? Object.keys(row.steps).sort() : "no steps", requestStream ? fields.sort() : "no steps", path);
  }
});

test("every method that always needs alter on the cluster is a change in the audit log", () => {
  const needsOf = (path: string): unknown => Reflect.get(methodTable.get(path) ?? {}, "needs");
  const rows = [...methodTable].filter(([path]) => needsOf(path) === needsOf("/quire.v1.SecurityService/ChangeRules"));
  assert.ok(rows.length > 1);
  assert.deepEqual(
    rows.filter(([, row]) => !("change" in row)).map(([path]) => path),
    [],
  );
});
