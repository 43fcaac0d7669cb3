import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../../src/base/limits.ts";
import { PacedRounds } from "../../../src/core/broker/merge/paced-rounds.ts";
import { PeerLink } from "../../../src/core/links/peer-link.ts";
import { Journal } from "../../../src/core/storage/journal/journal.ts";
import { offerKafkaBatch } from "../../../src/protocols/kafka/listener/records/offer-kafka-batch.ts";
import { BASE_TIMESTAMP_MS, batchOf } from "../../support/batches.ts";
import { kafkaBatch, kafkaRecord } from "../../support/kafka-records.ts";
import { numbers, Scenario, SECOND_MS } from "./scenario.ts";

const batchFrom = (producerId: number) =>
  producerId % 2 === 0
    ? batchOf(["x"], { producerId })
    : offerKafkaBatch(kafkaBatch([kafkaRecord(null, "x", BASE_TIMESTAMP_MS)], { producer: [producerId, 0, 0] }));

test("a round of many producers takes one entry for each partition, one message to and from each follower, and one sync at each broker", (t) =>
  Scenario.run(
    async (scenario, { topic }) => {
      await scenario.sleep(5 * SECOND_MS);
      const { dataPlane, view } = scenario.leader?.routing ?? assert.fail();
      const led = (await topic.describe()).partitionStates.filter(({ leader }) => leader === view.self);
      assert.equal(led.length, 3);
      const round = async (firstId: number): Promise<void> => {
        for (const at of numbers(30)) {
          const request = {
            topic: topic.name,
            partition: led[at % 3]?.partition ?? assert.fail(),
            timeoutMs: 5_000,
            batch: batchFrom(firstId + at),
          };
          dataPlane.produce({ ...request, acks: "quorum" }, (outcome) => assert.ok(!(outcome instanceof Error)));
        }
        await scenario.sleep(200);
      };
      const appends = t.mock.method(Journal.prototype, "append").mock;
      await round(100);
      const journals = [...new Set(appends.calls.map((call) => call.this as Journal))];
      const before = journals.map(({ syncs }) => syncs);
      const received = t.mock.method(PeerLink.prototype, "received").mock;
      appends.resetCalls();

      await round(200);

      const envelopesOf = (kind: string): number[] =>
        received.calls
          .map(({ arguments: [envelopes] }) => envelopes.filter(({ message }) => message.kind === kind).length)
          .filter(Boolean);
      assert.deepEqual(
        {
          records: appends.calls.flatMap(({ arguments: [{ frames }] }) => frames.map(({ batch }) => batch.recordCount)),
          appends: envelopesOf("append"),
          replies: envelopesOf("append-reply"),
          syncs: journals.map(({ syncs }, at) => syncs - Number(before[at])),
        },
        { records: new Array(9).fill(10), appends: [3, 3], replies: [3, 3], syncs: [1, 1, 1] },
      );
    },
    { partitions: 9 },
    { journalBytesMax: limits.journalAppendBytes },
  ));

test("the record of a schedule does not overtake waiting batches with earlier append times", (t) =>
  Scenario.run(
    async (scenario, { topic }) => {
      await topic.send(0);
      t.mock.method(PacedRounds.prototype, "join", () => {});
      const waiting = topic.send(1);
      await scenario.sleep(100);
      await topic.schedule("tick", 2, { everyMs: SECOND_MS });
      assert.equal((await waiting).offset, 1);
    },
    { settings: { timestampType: "append" } },
  ));
