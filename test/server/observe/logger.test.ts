import assert from "node:assert/strict";
import { PassThrough } from "node:stream";
import { test } from "node:test";
import { QuireError } from "../../../src/base/errors.ts";
import { MIB } from "../../../src/base/limits.ts";
import { describeError } from "../../../src/server/observe/describe-error.ts";
import { createLogger, type LoggerOptions } from "../../../src/server/observe/logger.ts";

/** The lines that a logger has written when its calls return. */
function written(
  options: Omit<LoggerOptions, "output">,
  write: (logger: ReturnType<typeof createLogger>) => void,
  isTTY = false,
): string[] {
  const output = Object.assign(new PassThrough(), { isTTY });
  write(createLogger({ ...options, output }));
  output.setEncoding("utf8");
  let text = "";
  for (let part: unknown = output.read(); part !== null; part = output.read()) text += String(part);
  return text === "" ? [] : text.trimEnd().split("\n");
}

test("the JSON format writes one object per line, with level, time, fields and message", () => {
  const lines = written({ level: "info", format: "auto" }, (logger) =>
    logger.child({ nodeId: 1 }).info({ partition: 3 }, "leader elected"),
  );
  assert.equal(lines.length, 1);
  const line = JSON.parse(lines[0] ?? "") as Record<string, unknown>;
  assert.match(String(line["time"]), /^\d{4}-\d\d-\d\dT/);
  assert.deepEqual({ ...line, time: "" }, { level: "info", time: "", nodeId: 1, partition: 3, msg: "leader elected" });
});

test("the automatic format writes short lines to a terminal", () => {
  const lines = written(
    { level: "info", format: "auto" },
    (logger) => logger.warn({ partition: 3 }, "leader lost"),
    true,
  );
  assert.equal(lines.length, 1);
  assert.match(lines[0] ?? "", /\d\d:\d\d:\d\d\.\d+.*WARN.*leader lost.*"partition":3/);
});

test("lines below the configured level are not written", () => {
  const lines = written({ level: "warn", format: "json" }, (logger) => {
    logger.debug({}, "no");
    logger.info({}, "no");
    logger.warn({}, "yes");
    logger.error({}, "yes");
  });
  assert.equal(lines.length, 2);
});

test("an error is logged in one line with its reason and causes, in both formats", () => {
  const error = new QuireError("DISK_FULL", "no room\nat all", { cause: new Error("ENOSPC") });
  for (const format of ["json", "pretty"] as const) {
    const lines = written({ level: "info", format }, (logger) => logger.error({ error }, "refused"));
    assert.equal(lines.length, 1, lines.join("\n"));
    assert.match(lines[0] ?? "", /DISK_FULL: no room \/ at all; because: Error: ENOSPC \(at /);
  }
});

test("while nobody reads the output, one megabyte of lines waits and further lines are lost; later lines are written again", async () => {
  for (const format of ["json", "pretty"] as const) {
    const output = Object.assign(new PassThrough({ highWaterMark: 0 }), { isTTY: false });
    const logger = createLogger({ level: "info", format, output });
    for (let line = 0; line < 150; line += 1) logger.info({ text: "x".repeat(10_000) }, "unread");
    assert.ok(
      output.writableLength > MIB && output.writableLength < MIB + 11_000,
      `${format}: ${output.writableLength} bytes wait`,
    );
    const lines: string[] = [];
    output.on("data", (line: Buffer) => lines.push(String(line)));
    while (output.writableLength > 0) await new Promise((resolve) => setImmediate(resolve));
    logger.info({}, "read again");
    await new Promise((resolve) => setImmediate(resolve));
    assert.match(lines.at(-1) ?? "", /read again/);
  }
});

test("an endless chain of causes is truncated", () => {
  const first = new Error("again");
  first.cause = first;
  assert.equal(describeError(first).split("because").length, 4);
  assert.equal(describeError("text"), "text");
  assert.equal(describeError(undefined), "");
});
