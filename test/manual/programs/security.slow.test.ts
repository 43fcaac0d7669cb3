import assert from "node:assert/strict";
import { test } from "node:test";
import type { Quire } from "quiremq";
import { Guide } from "../../support/guide.ts";
import { startWithToken } from "./with-token.ts";

const guide = new Guide("docs/operate/security.md");

test("a program connects with its token and the cluster's authority", async (t) => {
  const { names } = await startWithToken(t, "billing");
  const quire = await guide.run<Quire>("QUIRE_TOKEN", names, { result: "quire" });
  assert.equal((await quire.security.caller()).user, "billing");
});

test("every program of the page has run", () => guide.assertAllRun());
