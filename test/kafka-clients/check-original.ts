/** The same random requests on Quire and on Kafka. test/support/finder/README.md describes the comparison. */
import { findDifferences, searchOf } from "../support/finder/find-differences.ts";
import { KAFKA_SETTINGS, QUIRE_FLAGS, USERS } from "./original/settings.ts";
import { kafkaSubject } from "./original/subject.ts";
import { stageTest } from "./stage.ts";
import { startKafka } from "./start-kafka.ts";

stageTest(
  "Quire answers random requests like Kafka",
  async (stage) => {
    const kafka = await startKafka(stage, { brokers: 3, users: USERS, settings: KAFKA_SETTINGS });
    await findDifferences(await kafkaSubject(stage, kafka), searchOf("1-120", 4));
  },
  "none",
  QUIRE_FLAGS,
);
