import assert from "node:assert/strict";
import { logIndex } from "../../../src/base/ids.ts";
import { MIB } from "../../../src/base/limits.ts";
import { type JobOptions, NO_JOB_OPTIONS } from "../../../src/base/queues/job-options.ts";
import { EntryKind } from "../../../src/base/records/entry-kind.ts";
import type { ProduceResult } from "../../../src/core/broker/data-plane-port.ts";
import { partsOf } from "../../../src/core/broker/formats/merged-index.ts";
import { offerKafkaBatch } from "../../../src/protocols/kafka/listener/records/offer-kafka-batch.ts";
import { BASE_TIMESTAMP_MS, batchOf } from "../../support/batches.ts";
import { kafkaBatch, kafkaRecord } from "../../support/kafka-records.ts";
import type { SimBroker } from "../run/sim-broker.ts";
import { numbers, type Scenario, type ScenarioClient, SECOND_MS } from "./scenario.ts";

/** A queue of a protocol, which has a topic of its own. */
interface Queue {
  readonly leader: SimBroker | undefined;
  on(): { readonly topic?: string | undefined };
}

/** Writes directly to the leader, so that the batches of one turn meet. Each value has a producer of its own. */
export async function atLeader(scenario: Scenario, { topic }: ScenarioClient, queue?: Queue) {
  await scenario.until(() => scenario.leader);
  await scenario.sleep(SECOND_MS);
  const { leader } = queue ?? scenario;
  const { dataPlane, view } = leader?.routing ?? assert.fail();
  const replica =
    leader?.replicas?.get(view.topic(queue?.on().topic ?? topic.name)?.assignments[0]?.replicaSetId ?? assert.fail()) ??
    assert.fail();
  const send = (value: number, how?: Partial<JobOptions> | "kafka") =>
    new Promise<ProduceResult>((resolve, reject) => {
      const producerId = 100 + value;
      const ofKafka = offerKafkaBatch(
        kafkaBatch([kafkaRecord(null, `${value}`, BASE_TIMESTAMP_MS)], { producer: [producerId, 3, 40] }),
      );
      const batch = how === "kafka" ? ofKafka : batchOf([`${value}`], { producerId });
      const jobs = typeof how === "object" ? [{ position: 0, options: { ...NO_JOB_OPTIONS, ...how } }] : undefined;
      dataPlane.produce(
        { topic: topic.name, partition: 0, acks: "quorum", timeoutMs: 5_000, batch, jobs },
        (outcome) => (outcome instanceof Error ? reject(outcome) : resolve(outcome)),
      );
    });
  const partCounts = async (): Promise<number[]> => {
    const frames = await replica.log.read(logIndex(1), replica.log.lastIndex, MIB, "whole");
    return frames.filter(({ kind }) => kind === EntryKind.records).map((frame) => partsOf(frame).length);
  };
  return { replica, send, partCounts };
}

type Publisher = (
  ports: ReturnType<Scenario["network"]["portsOf"]>,
  host: string,
) => Promise<(body: string) => unknown>;

/** Publishes through all brokers at once, and asserts that the leader has merged some of the batches. */
export async function assertMerged(
  scenario: Scenario,
  client: ScenarioClient,
  connect: Publisher,
  queue?: Queue,
): Promise<void> {
  const { replica, partCounts } = await atLeader(scenario, client, queue);
  const publishers = await Promise.all(
    scenario.brokers.map(({ machine }) => connect(scenario.network.portsOf(client.process), machine.name)),
  );
  await Promise.all(
    numbers(150).map((value) => scenario.sleep(0.3 * value).then(() => publishers[value % 3]?.(`${value}`))),
  );
  await scenario.until(() => replica.log.endOffset === 150);
  assert.ok((await partCounts()).some((count) => count > 1));
}
