import assert from "node:assert/strict";
import { test } from "node:test";
import { Guide } from "../../support/guide.ts";
import { setUp } from "./set-up.ts";

const guide = new Guide("docs/build/request-reply.md");

test("a request gets the responder's reply", async (t) => {
  const { run } = await setUp(t, guide);
  assert.equal(await run("quotes.respond(", {}, { result: "price" }), "tea".length);
});

test("every program of the page has run", () => guide.assertAllRun());
