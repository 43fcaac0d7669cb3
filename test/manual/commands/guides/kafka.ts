import { once } from "node:events";
import { createServer } from "node:http";
import { bytes } from "../../../../src/client/index.ts";
import { framed } from "../../../tools/registry/mock-registry.ts";
import { DEV_IS_READY, FIRST, launch, PASSWORD, SERVING, secureBroker, withClient } from "../machines.ts";
import { check, type Guide, given, interrupt, run, save, start, watch } from "../steps.ts";

const ORDER = { type: "record", name: "Order", fields: [{ name: "amount", type: "int" }] };
const OTHER_SETTINGS = "--kafka-listen 127.0.0.1:9092 --auth-mode optional --auth-allow-plaintext true";
const PUBLIC_HOST = "kafka-1.example.com";

/** Serves one Avro schema with Confluent's API. */
const startRegistry = (): Promise<unknown> =>
  once(
    createServer((_, response) => response.end(JSON.stringify({ schema: JSON.stringify(ORDER) }))).listen(
      8081,
      "localhost",
    ),
    "listening",
  );

export const kafka: Guide = {
  page: "docs/move-in/kafka.md",
  needs: ["kcat"],
  steps: [
    start("quire dev --kafka", { prints: DEV_IS_READY }),
    run("echo hello | kcat"),
    run("-t greetings -C", { prints: /^hello$/m }),
    watch("quire consume greetings", { prints: /^hello$/m }),
    check("the ports are 9092 to 9094", "kcat -b localhost:9094 -L | grep -o ':909.' | sort", /:9092\n:9093\n:9094/),
    given(
      "a registry, and a record in Avro",
      startRegistry,
      withClient(async (quire) => {
        const orders = quire.topic("orders", { serializer: bytes });
        await orders.create();
        await orders.send(framed(1, Buffer.of(34)));
      }),
    ),
    watch("--registry", { prints: /^{"amount":17}$/m }),
    given("the queue group of a share group", "quire topic create emails", "quire queue create mailer --topic emails"),
    run("quire queue describe mailer", { prints: /mailer/ }),
    interrupt("quire dev --kafka"),

    given(
      "a public certificate",
      `quire certs init --folder public && quire certs issue --folder public --broker 1 --host ${PUBLIC_HOST}`,
      "mkdir -p etc/quire && for kind in crt key; do cp public/broker-1/broker.$kind etc/quire/public.$kind; done",
    ),
    // In production, a gateway leads from the advertised port to the listener.
    save("internalListen", "listeners.yaml", { replace: { ":9094": ":29092" } }),
    given(
      "a broker with these listeners",
      launch("the broker", `quire server --config listeners.yaml ${OTHER_SETTINGS}`, SERVING),
    ),
    check("an internal client learns the internal address", "kcat -b 10.0.0.11:19092 -L", / at 10\.0\.0\.11:19092/),
    check(
      "an external client gets the public certificate and address",
      `kcat -b ${PUBLIC_HOST}:29092 -X security.protocol=SSL -X ssl.ca.location=public/authority/ca.crt -L`,
      / at kafka-1\.example\.com:29092/,
    ),
    interrupt("the broker"),

    secureBroker(FIRST, "--kafka"),
    given("a topic and a password", "quire topic create orders", `PASSWORD='${PASSWORD}'`),
    run("quire user create ada", { input: PASSWORD }),
    run("quire rule allow ada"),
    start("sasl.mechanism=SCRAM-SHA-512", { prints: /Reached end of topic orders/ }),
    given("a new record", "echo order-1 | quire produce orders"),
    {
      title: "the consumer reads it",
      take: (reader) => reader.untilPrinted("sasl.mechanism=SCRAM-SHA-512", /Reached end of topic orders.* offset 1/),
    },
    interrupt("sasl.mechanism=SCRAM-SHA-512"),
    run("quire group describe billing", { prints: /orders +0 +1 / }),
    run("quire group reset billing"),
    check("the group is at the beginning", "quire group describe billing --kafka", /orders +0 +0 /),
    run("quire group delete billing"),
    check("the group is gone", "quire group describe billing --kafka", /billing/, { exitCode: 4 }),
  ],
  omissions: [
    {
      marks: ["kafka-configs.sh", "kafka-console-share-consumer.sh"],
      reason: "needs Kafka's distribution; the Java client makes the same requests",
      suite: "clients",
    },
  ],
};
