import assert from "node:assert/strict";
import { Readable } from "node:stream";
import { test } from "node:test";
import { QuireError } from "../../../src/base/errors.ts";
import { decodeText } from "../../../src/cli/lines/decode-text.ts";
import { LineSender } from "../../../src/cli/lines/line-sender.ts";
import { decodedLines, INPUT_BYTES_MAX, numbered } from "../../../src/cli/lines/split-lines.ts";

interface Sent {
  readonly key: string | undefined;
  readonly value: string;
}

async function* read(input: Readable) {
  yield* numbered(decodedLines(await decodeText(input, undefined), INPUT_BYTES_MAX));
}

/** A sender for lines such as `key:value`. */
const senderOf = (send: (record: Sent) => Promise<unknown>, failures: string[] = []): LineSender =>
  new LineSender({
    read,
    format: { kind: "separator", separator: ":" },
    send: ({ key, value }) => send({ key: key?.toString(), value: String(value) }),
    onFailure: (message) => failures.push(message),
    onProgress() {},
  });

test("lines are sent in order, and a line that fails does not stop the next ones", async () => {
  const sent: Sent[] = [];
  const failures: string[] = [];
  const sender = senderOf(async (record) => {
    sent.push(record);
    if (record.value === "2") throw new QuireError("RECORD_TOO_LARGE", "is too large");
  }, failures);
  await sender.sendAll(Readable.from(["a:1\na:2\nnone\na:3\n"]), new AbortController().signal);
  assert.deepEqual(sent, [
    { key: "a", value: "1" },
    { key: "a", value: "2" },
    { key: "a", value: "3" },
  ]);
  assert.deepEqual(failures, ["quire: line 2: is too large", 'quire: line 3: has no separator ":"']);
  assert.deepEqual([sender.acknowledged, sender.failed, sender.bytes], [2, 2, 8]);
});

test("the number of lines in flight is limited, so a slow cluster costs bounded memory", async () => {
  let inFlight = 0;
  let most = 0;
  const sender = senderOf(async () => {
    inFlight += 1;
    most = Math.max(most, inFlight);
    await new Promise((resolve) => setImmediate(resolve));
    inFlight -= 1;
  });
  await sender.sendAll(
    Readable.from(Array.from({ length: 30 }, () => "a:1\n".repeat(1000))),
    new AbortController().signal,
  );
  assert.equal(sender.acknowledged, 30_000);
  assert.ok(most <= 5_000, `${most} in flight`);
});

test("an interruption stops reading, and lines in flight are still acknowledged", async () => {
  const interruption = new AbortController();
  const input = new Readable({ read() {} });
  input.push("a:1\n");
  const sender = senderOf(async () => {
    interruption.abort();
    await new Promise((resolve) => setImmediate(resolve));
  });
  await sender.sendAll(input, interruption.signal);
  assert.equal(sender.acknowledged, 1);
});
