import assert from "node:assert/strict";
import { mkdirSync, mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, posix } from "node:path";
import { test } from "node:test";
import { checkProtocolUsers } from "../../scripts/lint/check-protocol-users.ts";

/** Checks a project whose only file imports the target. */
function problemsOf(file: string, target: string): string[] {
  using project = mkdtempDisposableSync(join(tmpdir(), "quire-imports-"));
  const path = join(project.path, file);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, `import "./${posix.relative(posix.dirname(file), target)}";`);
  return checkProtocolUsers(project.path);
}

test("a test or script that remains without a protocol may import nothing that is deleted with it", () => {
  for (const [file, target, protocol] of [
    ["test/core/a.test.ts", "src/protocols/amqp/a.ts", "amqp"],
    ["test/support/a.ts", "test/protocols/mqtt/a.ts", "mqtt"],
    ["scripts/docs/a.mjs", "test/rocketmq-clients/a.ts", "rocketmq"],
    ["test/protocols/amqp/a.ts", "src/protocols/mqtt/a.ts", "mqtt"],
    ["test/protocols/amqp/a.ts", "test/protocols/together/a.ts", "mqtt"],
    ["test/protocols/kafka/a.ts", "src/protocols/amqp/a.ts", "amqp"],
  ] as const) {
    assert.match(problemsOf(file, target).join(), new RegExp(`^${file} imports ".*a build without ${protocol} lacks`));
  }
});

test("a protocol's own tests, the lists and the benchmarks may import it, and any test may import Kafka", () => {
  for (const [file, target] of [
    ["test/protocols/amqp/a.ts", "src/protocols/amqp/a.ts"],
    ["test/mqtt-clients/a.ts", "test/protocols/mqtt/a.ts"],
    ["test/protocols/together/a.ts", "src/protocols/rocketmq/a.ts"],
    ["test/support/installed/a.ts", "test/protocols/together/a.ts"],
    ["scripts/bench/a.ts", "src/protocols/mqtt/a.ts"],
    ["test/core/a.test.ts", "src/protocols/kafka/a.ts"],
  ] as const) {
    assert.deepEqual(problemsOf(file, target), []);
  }
});
