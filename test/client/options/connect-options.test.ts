import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import type { QuireError } from "../../../src/client/index.ts";
import { type ConnectOptions, resolveOptions } from "../../../src/client/options/connect-options.ts";

const brokers = ["localhost:9701"];

test("wrong options are refused with a remedy, and missing ones have their defaults", () => {
  assert.equal(resolveOptions({ brokers }).deliveryTimeoutMs, 30_000);
  assert.equal(resolveOptions({ brokers: ["[::1]:9701", "[::1]:9701"] }).brokers.length, 1);
  const refused = (options: object, pattern: RegExp): void =>
    assert.throws(
      () => resolveOptions({ brokers, ...options } as ConnectOptions),
      (error: QuireError) => error.reason === "INVALID_SETTING" && pattern.test(error.message),
    );
  refused({ lingerMS: 5 }, /did you mean lingerMs/);
  refused({ lingerMs: -1 }, /0 to 10000/);
  refused({ lingerMs: "5" }, /whole number/);
  refused({ brokers: [] }, /1 to 100/);
  refused({ brokers: ["localhost:"] }, /host:port/);
  refused({ brokers: ["localhost:99999"] }, /host:port/);
  refused({ brokers: [7] }, /host:port/);
  refused({ acks: "all" }, /quorum, leader, none/);
  refused({ inFlightBatchesMax: 6 }, /idempotence: false/);
  refused({ acks: "none", idempotence: true }, /set acks to quorum/);
  refused({ acks: "none", producer: "billing-1" }, /requires idempotence/);
  refused({ idempotence: false, producer: "billing-1" }, /requires idempotence/);
  refused({ idempotence: "yes" }, /true or false/);
  refused({ retryDelayMsMin: 500, retryDelayMsMax: 100 }, /above retryDelayMsMax/);
});

test("the comment of each numeric option states its default and its limits", () => {
  const declarations = readFileSync(
    new URL("../../../dist/src/client/options/connect-options.d.ts", import.meta.url),
    "utf8",
  );
  const options = [...declarations.matchAll(/\/\*\*([\s\S]*?)\*\/\s*readonly (\w+): \{/g)];
  assert.ok(options.length > 10);
  for (const [, lines = "", name = ""] of options) {
    const comment = lines.replace(/\s+\*\s+/g, " ");
    const { [name as "stallMs"]: value } = resolveOptions({ brokers });
    assert.ok(comment.includes(`Default ${value.toLocaleString("en")};`), `${name} has the default ${value}`);
    const [, min = "", max = ""] = /; ([\d,]+) to ([\d,]+)\./.exec(comment) ?? [];
    const limit = (text: string): number => Number(text.replaceAll(",", ""));
    const set = (number: number): unknown =>
      resolveOptions({ brokers, idempotence: false, retryDelayMsMin: 1, retryDelayMsMax: 60_000, [name]: number });
    for (const allowed of [limit(min), limit(max)]) assert.doesNotThrow(() => set(allowed), `${name}: ${allowed}`);
    for (const refused of [limit(min) - 1, limit(max) + 1])
      assert.throws(() => set(refused), { reason: "INVALID_SETTING" }, `${name}: ${refused}`);
  }
});

test("a program that sets batchBytes gets no larger batches at full speed, unless it asks for them", () => {
  const sizeWith = (options: Omit<ConnectOptions, "brokers">): number =>
    resolveOptions({ brokers, ...options }).fullSpeedBatchBytes;
  assert.deepEqual(
    [{}, { batchBytes: 2_000 }, { batchBytes: 2_000, fullSpeedBatchBytes: 8_000 }].map(sizeWith),
    [524_288, 2_000, 8_000],
  );
  assert.equal(sizeWith({ batchBytes: 8_000, fullSpeedBatchBytes: 2_000 }), 8_000, "they are never smaller");
});

test("batches of transactions are larger, unless the program has chosen a size", () => {
  const sizeWith = (options: Omit<ConnectOptions, "brokers">): number =>
    resolveOptions({ brokers, ...options }).transactionBatchBytes;
  assert.deepEqual(
    [{}, { batchBytes: 2_000 }, { batchBytes: 2_000, transactionBatchBytes: 8_000 }].map(sizeWith),
    [1_048_576, 2_000, 8_000],
  );
});
