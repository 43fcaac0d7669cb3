import assert from "node:assert/strict";
import { test } from "node:test";
import { Router } from "../../src/base/router.ts";

const router = new Router<string>();
router.add("GET", "/queues/:vhost?", "list");
router.add("GET", "/queues/detailed", "details");
router.add("GET", "/queues/:vhost/:name", "read");
router.add("DELETE", "/queues/:vhost/:name", "delete");
router.add("PUT", "/queues/:vhost", "declare");

const found = (route: string, parameters = {}) => ({ kind: "found", route, parameters });

test("parameters are decoded once, and may be slashes or dots", () => {
  assert.deepEqual(router.find("GET", "/queues/%2F/a%252F"), found("read", { vhost: "/", name: "a%2F" }));
  assert.deepEqual(router.find("DELETE", "/queues/../."), found("delete", { vhost: "..", name: "." }));
  assert.deepEqual(router.find("GET", "/queues/a/%FF"), { kind: "undecodable", segment: "%FF" });
});

test("a fixed segment precedes a parameter, but only for its own method", () => {
  assert.deepEqual(router.find("GET", "/queues/detailed"), found("details"));
  assert.deepEqual(router.find("PUT", "/queues/detailed"), found("declare", { vhost: "detailed" }));
  assert.deepEqual(router.find("GET", "/queues/"), found("list"));
});

test("a path without the method lists its methods, and an unknown path has none", () => {
  assert.deepEqual(router.find("POST", "/queues/a/b"), { kind: "missing", allowed: ["GET", "DELETE"] });
  for (const path of ["/queues//b", "/queues/a/b/c", "/constructor", "x/queues", "*"])
    assert.deepEqual(router.find("GET", path), { kind: "missing", allowed: [] }, path);
});
