import assert from "node:assert/strict";
import { test } from "node:test";
import { ran } from "../../cli/command-line/ran.ts";

test("the help of the program and of each group of commands lists all their commands", async (context) => {
  const listed = async (...group: string[]): Promise<string[]> => {
    const { stdout } = await ran(context, [...group, "--help"]);
    return [...stdout.matchAll(new RegExp(`^  ${["quire", ...group].join(" ")} ([a-z-]+)`, "gm"))].map(
      ([, name = ""]) => name,
    );
  };
  assert.deepEqual(await listed(), [
    "dev",
    "init",
    "server",
    "topic",
    "produce",
    "consume",
    "group",
    "queue",
    "flow",
    "schedule",
    "schema",
    "transaction",
    "half-message",
    "amqp",
    "mqtt",
    "connection",
    "cluster",
    "broker",
    "machine",
    "partition",
    "move",
    "verify",
    "export",
    "apply",
    "mirror",
    "backup",
    "restore",
    "certs",
    "top",
    "login",
    "logout",
    "whoami",
    "user",
    "token",
    "rule",
    "quota",
    "config",
    "doctor",
    "health",
    "bench",
  ]);
  assert.deepEqual(await listed("group"), ["list", "describe", "reset", "delete"]);
});
