import assert from "node:assert/strict";
import { test } from "node:test";
import { systemRandom } from "../../../src/base/system-ports.ts";
import type {
  BrokerReport,
  QueueGroupReport,
  RowsCursor,
  RowsPage,
  TopicReport,
} from "../../../src/core/links/broker-report.ts";
import { peerService } from "../../../src/core/links/peer-service.ts";
import { RowFeed } from "../../../src/server/statistics/row-feed.ts";
import { RowMirror } from "../../../src/server/statistics/row-mirror.ts";
import { FakeClock } from "../../support/fake-clock.ts";
import { immediateLane } from "../../support/immediate-lane.ts";

const topic = (at: number, logBytes = 1) => ({ topic: `t${at}`, logBytes }) as TopicReport;

/** A broker with rows on topics, and another that reads them through the codec. */
function given(count: number) {
  const clock = new FakeClock();
  const broker = { feed: new RowFeed(clock, systemRandom), pages: [] as number[], failingPage: -1 };
  for (let at = 0; at < count; at++) broker.feed.set(topic(at));
  const mirror = new RowMirror(clock, immediateLane);
  const page = async (after: RowsCursor) => {
    if (broker.pages.length === broker.failingPage) throw new Error("no answer");
    const { responseSerialize, responseDeserialize } = peerService.ReportRows;
    const rows = responseDeserialize(responseSerialize(broker.feed.page(after)));
    broker.pages.push(rows.topics.length + rows.queues.length);
    return rows;
  };
  const read = () => {
    broker.pages = [];
    return mirror.read({
      page,
      report: async (after) => ({ rows: await page(after) }) as BrokerReport & { rows: RowsPage },
    });
  };
  const sizes = async () => (await read()).topics.map(({ topic, logBytes }) => `${topic} ${logBytes}`);
  return { clock, broker, mirror, read, sizes };
}

test("rows travel once, in pages, and a failed reading continues", async () => {
  const { broker, read } = given(1_200);
  broker.failingPage = 1;
  await assert.rejects(read(), /no answer/);
  broker.failingPage = -1;
  assert.deepEqual([(await read()).topics.length, broker.pages], [1_200, [500, 200]]);
  assert.deepEqual([(await read()).topics.length, broker.pages], [1_200, [0]]);
});

test("changed and deleted rows arrive, and a restart voids the old ones", async () => {
  const { clock, broker, sizes } = given(3);
  await sizes();
  broker.feed.set(topic(0, 7));
  broker.feed.delete("t1");
  assert.deepEqual([await sizes(), broker.pages], [["t0 7", "t2 1"], [1]]);
  broker.feed = new RowFeed(clock, systemRandom);
  broker.feed.set(topic(5));
  assert.deepEqual(await sizes(), ["t5 1"]);
});

test("a feed forgets deleted rows when they are too many, and none of them stays in a mirror", async () => {
  const { broker, sizes } = given(2);
  await sizes();
  for (let at = 1; at <= 10_001; at++) {
    broker.feed.set(topic(at));
    broker.feed.delete(`t${at}`);
  }
  assert.deepEqual([await sizes(), broker.pages], [["t0 1"], [1]]);
});

test("the oldest message of an unchanged queue grows older on both brokers", async () => {
  const { clock, broker, read } = given(0);
  broker.feed.set({ id: 1, waiting: 1, oldestWaitingMs: 10 } as QueueGroupReport);
  broker.feed.set({ id: 2, waiting: 0, oldestWaitingMs: 0 } as QueueGroupReport);
  for (const expectedMs of [1_010, 2_010]) {
    clock.advance(1_000);
    assert.deepEqual(
      (await read()).queues.map(({ oldestWaitingMs }) => oldestWaitingMs),
      [expectedMs, 0],
    );
  }
  broker.feed.delete(1);
  assert.equal((await read()).queues.length, 1);
});
