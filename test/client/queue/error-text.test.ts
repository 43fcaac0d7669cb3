import assert from "node:assert/strict";
import { test } from "node:test";
import { errorText } from "../../../src/client/queue/error-text.ts";

test("the text of an error includes the causes that its message does not repeat", () => {
  const refused = new Error("connect ECONNREFUSED");
  assert.equal(errorText(refused), "connect ECONNREFUSED");
  assert.equal(errorText(new TypeError("fetch failed", { cause: refused })), "fetch failed: connect ECONNREFUSED");
  assert.equal(errorText(new AggregateError([refused])), "AggregateError: connect ECONNREFUSED");
  assert.equal(
    errorText(new Error(`no mail: ${refused.message}`, { cause: refused })),
    "no mail: connect ECONNREFUSED",
  );
});

test("a thrown value that is not an error is shown with its content", () => {
  assert.equal(errorText("bounced"), "bounced");
  assert.equal(errorText({ message: "bounced" }), "bounced");
  assert.equal(errorText({ status: 550 }), "{ status: 550 }");
});

test("an error that is its own cause, or cannot be read, still has a text", () => {
  const cyclic = new Error("again");
  cyclic.cause = cyclic;
  assert.equal(errorText(cyclic), "again");
  const { proxy, revoke } = Proxy.revocable({}, {});
  revoke();
  assert.equal(errorText(proxy), "the handler threw a value that is not an error");
});
