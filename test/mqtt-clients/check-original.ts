/** Compares Quire with Mosquitto, and with the MQTT plugin of RabbitMQ. */
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { findDifferences, searchOf } from "../support/finder/find-differences.ts";
import { runQuire } from "../support/with-secured-cluster.ts";
import { startMosquitto } from "./mosquitto.ts";
import { type MqttStage, stageTest } from "./mqtt-stage.ts";
import { mosquittoSubject } from "./original/mosquitto-subject.ts";
import { ANONYMOUS_USER, PROFILES, type Profile } from "./original/profiles.ts";

const CONCURRENCY = 16;

/** The file is looked up, because it is removed together with any protocol. */
const CROSSING = new URL("../protocols/together/original/crossing-program.ts", import.meta.url);
if (existsSync(CROSSING)) await import(CROSSING.href);

for (const profile of PROFILES) {
  const title = `Quire answers like Mosquitto with ${profile.title}`;
  stageTest(title, (stage) => compare(stage, profile), "none", profile.quireFlags);
}

async function compare(stage: MqttStage, profile: Profile): Promise<void> {
  const { mosquittoLines, mappedFilter, aclLines, seeds } = profile;
  const lines = ["set_tcp_nodelay true", "log_type error", "connection_messages false", ...mosquittoLines];
  if (mappedFilter !== undefined) {
    await stage.quire.topic("mapped").create({ partitions: 3 });
    await stage.quire.mqtt().map(mappedFilter, "mapped");
  }
  if (aclLines !== undefined) {
    const file = join(stage.folder, "acl");
    writeFileSync(file, `${aclLines.join("\n")}\n`);
    lines.push(`acl_file ${file}`);
    await runQuire([
      "mqtt",
      "import",
      "--acl",
      file,
      "--anonymous-user",
      ANONYMOUS_USER,
      "--brokers",
      stage.quireBrokers,
    ]);
  }
  const { port } = await startMosquitto(stage, lines.join("\n"));
  const subject = mosquittoSubject({ original: [`127.0.0.1:${port}`], quire: stage.addresses }, profile);
  await findDifferences(subject, searchOf(seeds, CONCURRENCY));
}
