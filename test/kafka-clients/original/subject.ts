import { connect, QuireError } from "quiremq";
import { onBoth, type Subject } from "../../support/finder/subject.ts";
import { until } from "../../support/until.ts";
import type { Stage } from "../stage.ts";
import { type KafkaAddresses, passwordOf } from "../start-kafka.ts";
import { type Answer, Brokers, CODECS, NODE_IDS } from "./brokers.ts";
import { KAFKA_DIFFERENCES } from "./differences.ts";
import { drawSteps } from "./draw/draw-steps.ts";
import { playOnBoth } from "./play-on-both.ts";
import { USERS } from "./settings.ts";
import { Side } from "./side.ts";
import type { Step, VersionOf } from "./step.ts";

export async function kafkaSubject(stage: Stage, kafka: KafkaAddresses): Promise<Subject<Step>> {
  const addresses = stage.brokers.split(",");
  const quire = { addresses, loginAddresses: addresses };
  await using admin = await connect({ brokers: stage.quireBrokers.split(","), allowPlaintext: true });
  for (const user of USERS) await admin.security.createUser(user, { password: passwordOf(user) });
  const served = await servedVersions(kafka);
  await Promise.all([kafka, quire].map(startCoordinators));
  const freeUsers = [...USERS];
  return {
    original: "Kafka",
    command: "npm run suite clients kafka -- --only original",
    differences: KAFKA_DIFFERENCES,
    kindOf: ({ api }) => api,
    async begin(seed, name) {
      const user = freeUsers.shift() ?? "";
      const sides = { original: new Side(kafka, { name, user }), quire: new Side(quire, { name, user }) };
      let steps: Step[] | undefined;
      return {
        draw(dice) {
          const versionOf: VersionOf = (api, min = 0, max = Number.POSITIVE_INFINITY) => {
            const versions = served.get(api)?.filter((version) => min <= version && version <= max) ?? [];
            return (dice.oneIn(2) ? versions.at(-1) : dice.pick(versions)) ?? min;
          };
          steps ??= drawSteps(seed, dice, versionOf);
          return steps.shift();
        },
        play: (step, untilAgreed) => playOnBoth(sides, step, untilAgreed),
        async [Symbol.asyncDispose]() {
          await onBoth(sides, (side) => side.close());
          freeUsers.push(user);
        },
      };
    },
  };
}

/** Waits until Kafka answers, and returns the versions of each API that both sides serve. */
async function servedVersions(kafka: KafkaAddresses): Promise<Map<string, number[]>> {
  let apiKeys: Answer[] = [];
  await until(async () => {
    const brokers = new Brokers(kafka, "start");
    try {
      for (const nodeId of NODE_IDS) if ((await brokers.metadata(nodeId, [])).brokers?.length !== 3) return false;
      ({ apiKeys } = await brokers.ask(1, { api: "ApiVersions", version: 0, request: {} }));
      return true;
    } catch (error) {
      if (error instanceof QuireError && error.reason === "BROKER_UNREACHABLE") return false;
      throw error;
    } finally {
      await brokers.close().catch(() => {});
    }
  }, "Kafka's three brokers answer");
  return new Map(
    [...CODECS].map(([name, codec]) => {
      const range = apiKeys.find(({ apiKey }) => apiKey === codec.key) ?? { minVersion: 0, maxVersion: -1 };
      // Kafka 4 announces Produce 0 to 2 for the sake of librdkafka, but refuses them.
      const min = Math.max(codec.minVersion, range.minVersion, name === "Produce" ? 3 : 0);
      const max = Math.min(codec.maxVersion, range.maxVersion);
      return [name, Array.from({ length: max - min + 1 }, (_, index) => min + index)];
    }),
  );
}

/** The first request of each kind creates an internal topic. */
async function startCoordinators(cluster: KafkaAddresses): Promise<void> {
  const brokers = new Brokers(cluster, "start");
  for (const keyType of [0, 1]) for (const key of "abcdefghijklmnopqrstuvwxyz") await brokers.nodeOf({ key, keyType });
  await brokers.passBarrier();
  await brokers.close();
}
