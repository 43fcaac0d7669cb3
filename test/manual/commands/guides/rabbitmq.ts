import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { DEV_IS_READY, FIRST, PASSWORD, secureBroker, write } from "../machines.ts";
import type { Reader } from "../reader.ts";
import { check, type Guide, given, interrupt, run, start, watch } from "../steps.ts";

const SALT = Buffer.from("salt");
const HASH = Buffer.concat([SALT, createHash("sha256").update(SALT).update(PASSWORD).digest()]).toString("base64");
/** A small export of RabbitMQ. */
const DEFINITIONS = {
  vhosts: [{ name: "/" }],
  users: [{ name: "mailer", password_hash: HASH, hashing_algorithm: "rabbit_password_hashing_sha256", tags: [] }],
  permissions: [{ user: "mailer", vhost: "/", configure: ".*", write: ".*", read: ".*" }],
  queues: [{ name: "mail", vhost: "/", durable: true, auto_delete: false, arguments: {} }],
};

/** Declares a durable queue, or one that the server names, and publishes `hello` to it. */
async function publish(url: string, name: string, socketOptions = {}): Promise<void> {
  const connection = await (await import("amqplib")).connect(url, socketOptions);
  try {
    const channel = await connection.createConfirmChannel();
    // The failed call reports the same error.
    channel.on("error", () => {});
    const { queue } = await channel.assertQueue(name, { durable: name !== "", exclusive: name === "" });
    channel.sendToQueue(queue, Buffer.from("hello"));
    await channel.waitForConfirms();
  } finally {
    await connection.close();
  }
}

const publishAs = (reader: Reader, user: string, queue: string): Promise<void> =>
  publish(`amqps://${user}:${encodeURIComponent(PASSWORD)}@${FIRST}:5672`, queue, {
    ca: readFileSync(reader.pathOf("ca.crt")),
  });

const listQueues = `curl -fsS --cacert ca.crt -u 'scaler:${PASSWORD}' https://${FIRST}:15672/api/queues`;

export const rabbitmq: Guide = {
  page: "docs/move-in/rabbitmq.md",
  needs: ["curl"],
  steps: [
    start("quire dev --amqp", { prints: DEV_IS_READY }),
    given("a message of an AMQP client", () => publish("amqp://guest:guest@localhost:5674", "orders")),
    run("quire amqp queue list", { prints: /\borders +classic +1 / }),
    watch("quire consume orders", { prints: /^hello$/m }),
    check("the management API is at 15672", "curl -fsS http://guest:guest@localhost:15672/api/queues", /"orders"/),
    interrupt("quire dev --amqp"),

    {
      title: "given: a management port",
      take: (reader) => reader.run(`export QUIRE_AMQP_MANAGEMENT_LISTEN=${FIRST}:15672`, { on: FIRST }),
    },
    secureBroker(FIRST, "--amqp"),
    run("quire user create shop", { input: PASSWORD }),
    run("shop describe --vhost"),
    run("shop all --exchange"),
    run("amq.gen-*"),
    {
      title: "the user has access to the queues of orders and to server-named ones, and to no others",
      async take(reader) {
        for (const queue of ["orders-eu", ""]) await publishAs(reader, "shop", queue);
        await assert.rejects(publishAs(reader, "shop", "invoices"), /ACCESS.REFUSED/);
      },
    },
    given("an export of RabbitMQ", write("definitions.json", JSON.stringify(DEFINITIONS))),
    run("definitions.json --dry-run"),
    check("the dry run creates no queue", "quire amqp queue list", /^(?![\s\S]*mail)/),
    run("quire amqp import definitions.json"),
    check("the queue is imported", "quire amqp queue list", /\bmail\b/),
    { title: "the user keeps its password and rights", take: (reader) => publishAs(reader, "mailer", "mail") },
    run("quire amqp import definitions.json"),
    given("a user", `echo '${PASSWORD}' | quire user create scaler`),
    run("quire rule allow scaler"),
    check("that user sees all queues", `${listQueues} | jq -c 'map(.name) | sort'`, /\["mail","orders-eu"]/),
  ],
  omissions: [
    {
      marks: ["export_definitions", "rabbitmq-plugins", "set_policy", "set_parameter", "clear_parameter"],
      reason: "needs a running RabbitMQ",
      suite: "clients",
    },
    { marks: ["celery --broker"], reason: "needs Celery and Flower" },
  ],
};
