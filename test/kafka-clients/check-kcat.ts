import assert from "node:assert/strict";
import { text } from "quiremq";
import { createUser, librdkafkaLogin, MECHANISMS } from "./logins.ts";
import { assertSame, COMPRESSIONS, checkGroup, KEY, storedCompressions, teamOf } from "./pipeline.ts";
import { type Stage, stageTest } from "./stage.ts";

const start = (stage: Stage, args: string) => stage.start("kcat", ["kcat", "-b", stage.brokers, ...args.split(" ")]);

function kcat(stage: Stage, args: string, input = ""): Promise<string> {
  const program = start(stage, args);
  program.write(input);
  return program.finish();
}

stageTest(
  "kcat and Quire's client read the same keys, values, headers, timestamps and offsets, with each compression",
  async (stage) => {
    await stage.createTopics("Input");
    const { brokers, topics } = JSON.parse(await kcat(stage, "-L -J -t Input"));
    assert.deepEqual([brokers.length, topics[0].partitions.length], [3, 3]);
    for (const name of COMPRESSIONS)
      await kcat(
        stage,
        `-P -t Input -p 0 -z ${name} -K : -Z -H codec=${name} -X linger.ms=500`,
        `${KEY}:${name}\n${KEY}:\n${KEY}\n`,
      );
    assert.deepEqual(await storedCompressions(stage, "Input"), new Set(COMPRESSIONS));
    const timestampMs = Date.now() + 60_000;
    await stage.quire
      .topic("Input", { serializer: text })
      .send("", { partition: 0, key: "", headers: { codec: "quire" }, timestampMs });

    const stored = (await stage.read("Input")).map(({ offset, timestampMs: ts, key = null, valueBytes, headers }) => {
      return {
        offset,
        ts,
        key,
        payload: valueBytes?.toString() ?? null,
        headers: headers.flatMap((header) => [header.key, String(header.value)]),
      };
    });
    const sent = COMPRESSIONS.flatMap((name) => [
      `${KEY} ${name} codec,${name}`,
      `${KEY} null codec,${name}`,
      `null ${KEY} codec,${name}`,
    ]);
    assert.deepEqual(
      stored.map(({ key, payload, headers }) => `${key} ${payload} ${headers}`),
      [...sent, "  codec,quire"],
    );
    const read = (await kcat(stage, "-C -t Input -e -J -X check.crcs=true"))
      .split("\n")
      .map((line) => JSON.parse(line));
    assert.deepEqual(
      read.map(({ offset, ts, key, payload, headers }) => ({ offset, ts, key, payload, headers })),
      stored,
    );
    assert.equal(await kcat(stage, `-Q -t Input:0:${timestampMs}`), `Input [0] offset ${sent.length}`);
  },
);

stageTest(
  "an idempotent producer and a group lose nothing and repeat nothing committed while brokers are killed",
  async (stage) => {
    await stage.createTopics("Input");
    const patient = "-E -X reconnect.backoff.max.ms=500";
    const producer = start(
      stage,
      `-P -t Input ${patient} -X enable.idempotence=true -X sticky.partitioning.linger.ms=0`,
    );
    const member = start(
      stage,
      `${patient} -u -X auto.offset.reset=earliest -X auto.commit.interval.ms=200 -f read,%p,%o,%s\\n -G Group Input`,
    );
    const team = teamOf(stage, { group: "Group", topic: "Input", members: [member] });
    const sent: string[] = [];
    await stage.killEachBroker([team.progress], () => {
      // The producer reads its input in blocks.
      for (let lines = 0; lines < 200; lines++) {
        sent.push(String(sent.length));
        producer.write(`${sent.at(-1)}\n`);
      }
    });
    await producer.finish();
    const stored = await stage.read("Input");
    assertSame("stored and sent records", stored.map(({ value }) => value).sort(), sent.sort());
    await checkGroup(stage, team, stored);
  },
);

stageTest(
  "a user logs in over TLS with each mechanism, but not with a wrong password",
  async (stage) => {
    await createUser(stage);
    const flags = (...login: [string, string?]) =>
      Object.entries(librdkafkaLogin(stage, ...login))
        .map(([name, value]) => `-X ${name}=${value}`)
        .join(" ");
    for (const mechanism of MECHANISMS) {
      await kcat(stage, `${flags(mechanism)} -P -t Input -p 0`, mechanism);
      assert.equal(await kcat(stage, `${flags(mechanism)} -C -t Input -p 0 -o -1 -c 1`), mechanism);
    }
    const refused = start(stage, `${flags("SCRAM-SHA-256", "a-wrong-password")} -L -m 60`);
    const ended = refused.finish(1).catch(() => {});
    await stage.until("the login is refused", () => /SASL authentication error/.test(refused.lastOutput));
    await refused.kill();
    await ended;
    assert.deepEqual(refused.lines, []);
  },
  "logins",
);
