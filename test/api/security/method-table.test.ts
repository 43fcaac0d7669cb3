import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import type { MethodDefinition } from "@grpc/proto-loader";
import { toProgress } from "../../../src/api/security/needs.ts";
import { QuireError } from "../../../src/base/errors.ts";
import { defaultQueueSettings } from "../../../src/base/queues/queue-settings.ts";
import { type Lookup, onQueue, toConfigureQueue } from "../../../src/server/routing/needs.ts";
import type { ProgressMessage } from "../../../src/wire/generated/messages.ts";
import { allMethods, isInstalled } from "../../support/all-methods.ts";
import { loadProto, protoRoot } from "../../support/load-proto.ts";

const files = readdirSync(join(protoRoot, "quire"), { recursive: true, encoding: "utf8" }).filter((file) =>
  file.endsWith(".proto"),
);
const methods = Object.values(loadProto(files.map((file) => `quire/${file}`)))
  .filter((definition) => !("format" in definition))
  .flatMap((service) => Object.values(service) as MethodDefinition<object, object>[])
  // Brokers call this service in their own name. Their certificates admit them.
  .filter(({ path }) => !path.startsWith("/quire.internal.v1.PeerService/") && isInstalled(path));

test("every method of the .proto files has a row in the table of permissions, and every row has a method", () => {
  assert.deepEqual([...allMethods.keys()].sort(), methods.map(({ path }) => path).sort());
});

test("the row of a stream has an entry for each field of its request message", () => {
  for (const { path, requestStream, requestType } of methods) {
    const row = allMethods.get(path);
    const fields = (requestType.type as { field: { name: string }[] }).field.map(({ name }) => name);
    assert.deepEqual(
      row !== undefined && "steps" in row ? Object.keys(row.steps).sort() : "no steps",
      requestStream ? fields.sort() : "no steps",
      path,
    );
  }
});

test("every method that always needs alter on the cluster is a change in the audit log", () => {
  const needsOf = (path: string): unknown => Reflect.get(allMethods.get(path) ?? {}, "needs");
  const rows = [...allMethods].filter(([path]) => needsOf(path) === needsOf("/quire.v1.SecurityService/ChangeRules"));
  assert.ok(rows.length > 1);
  assert.deepEqual(
    rows.filter(([, row]) => !("change" in row)).map(([path]) => path),
    [],
  );
});

test("the jobs of a deleted queue group need no permission, so that the other progress of the request gets its own results", () => {
  const queues = {
    view: {
      group: (id: number) => (id === 2 ? { topic: "chores", name: "kept" } : undefined),
      groupsOf: () => [],
      isDeleted: (id: number) => id === 1,
    },
    queue: (id: number) => {
      throw new QuireError(id === 1 ? "GROUP_NOT_FOUND" : "NOT_READY", `no queue group has the id ${id}`);
    },
  };
  const needs = (...ids: number[]) => {
    const progress = { jobs: ids.map((queueId) => ({ queueId })), jobTokens: ids.map((id) => `${id}.0.1.0`) };
    return toProgress(progress as unknown as ProgressMessage, { queues } as unknown as Lookup);
  };
  assert.deepEqual(needs(1, 2), onQueue("read", { topic: "chores", group: "kept", via: "queue 2" }));
  // A group that this broker does not know yet may arrive before the handler runs.
  assert.throws(() => needs(2, 3), { reason: "NOT_READY" });
});

test("a worker may name the filter of its queue group, and another filter needs alter on the group", () => {
  const group = { name: "eu", settings: { ...defaultQueueSettings("orders", "eu"), filter: { key: "eu.#" } } };
  const lookup = { queues: { view: { groupsOf: () => [group] } } } as unknown as Lookup;
  const operationFor = (key: string) =>
    toConfigureQueue(
      { topic: "orders", name: "eu", create: undefined, settings: { filter: { key, separator: "", where: "" } } },
      lookup,
    )[0]?.operation;
  assert.deepEqual(["eu.#", "us.#", ""].map(operationFor), ["describe", "alter", "alter"]);
});
