import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { widthOf } from "../../../src/base/text/fit-text.ts";
import { displayName } from "../../../src/base/topics/display-name.ts";
import { Latest } from "../../../src/cli/live/latest.ts";
import { runLive } from "../../../src/cli/live/run-live.ts";
import { textOf } from "../../../src/cli/live/styled-line.ts";
import { topView } from "../../../src/cli/top/run-top.ts";
import { plainLines } from "../../../src/cli/top/top-lines.ts";
import { type StatisticsSource, takeSample } from "../../../src/cli/top/top-sample.ts";
import { INITIAL_STATE } from "../../../src/cli/top/top-state.ts";
import type {
  BrokerStatistics,
  ClusterStatistics,
  GroupStatistics,
  Problem,
  QueueStatistics,
  TopicStatistics,
} from "../../../src/client/index.ts";
import { FakeClock, settle } from "../../support/fake-clock.ts";
import { FakeTerminal } from "../../support/fake-terminal.ts";
import { withTerminal } from "../../support/with-terminal.ts";

const NOW_MS = 1_700_000_000_000;
const traffic = { recordsIn: 1_200, bytesIn: 2_097_152, recordsOut: 2_400, bytesOut: 4_194_304 };
const UNKNOWN = undefined;

const broker = (nodeId: number, changes: Partial<BrokerStatistics> = {}): BrokerStatistics => ({
  ...{
    nodeId,
    address: `127.0.0.1:970${nodeId}`,
    alive: true,
    state: "active" as const,
    httpAddress: UNKNOWN,
    release: "0.2.0",
    startedMs: NOW_MS,
    traffic,
    leaders: 4,
    replicas: 12,
  },
  ...{
    logBytes: 1_000,
    diskBytes: 1_000,
    diskFreeBytes: 400,
    diskFullInMs: UNKNOWN,
    memoryBytes: 209_715_200,
    cpu: 0.43,
    eventLoopDelayMs: 11,
    syncMs: 4,
    streams: 2,
  },
  ...changes,
});

const down = (nodeId: number): BrokerStatistics => ({
  ...broker(nodeId, {
    alive: false,
    release: UNKNOWN,
    startedMs: UNKNOWN,
    traffic: UNKNOWN,
    leaders: UNKNOWN,
    replicas: UNKNOWN,
    logBytes: UNKNOWN,
  }),
  ...{
    diskBytes: UNKNOWN,
    diskFreeBytes: UNKNOWN,
    memoryBytes: UNKNOWN,
    cpu: UNKNOWN,
    eventLoopDelayMs: UNKNOWN,
    syncMs: UNKNOWN,
    streams: UNKNOWN,
  },
});

const problem = (severity: Problem["severity"], summary: string, kind = summary): Problem => ({
  ...{
    kind,
    severity,
    summary,
    remedy: `mend: ${summary}`,
    sinceMs: NOW_MS - 125_000,
    nodeId: UNKNOWN,
    topic: UNKNOWN,
    group: UNKNOWN,
  },
});

const topic = (name: string, changes: Partial<TopicStatistics> = {}): TopicStatistics => ({
  ...{
    topic: name,
    partitions: 6,
    replicas: 3,
    writeQuorum: 2,
    readQuorum: 2,
    traffic,
    logBytes: 1_048_576,
    diskBytes: 3_145_728,
  },
  ...{ leaderlessPartitions: 0, underReplicatedPartitions: 0, ...changes },
});

const group = (name: string, changes: Partial<GroupStatistics> = {}): GroupStatistics => ({
  ...{
    group: name,
    members: 2,
    topics: ["orders"],
    lagRecords: 1_200,
    lagMs: 725_000,
    lagGrowth: 30,
    recordsPerSecond: 10,
    stalled: UNKNOWN,
  },
  ...changes,
});

class FakeSource implements StatisticsSource {
  brokers: readonly BrokerStatistics[] = [broker(1), broker(2), broker(3)];
  problems: readonly Problem[] = [];
  topicList: readonly TopicStatistics[] = [topic("orders"), topic("payments")];
  groupList: readonly GroupStatistics[] = [group("billing")];
  queueList: readonly QueueStatistics[] = [];
  readonly orders: string[] = [];
  isLost = false;

  async cluster(): Promise<ClusterStatistics> {
    if (this.isLost) throw new Error("no broker answers");
    const { brokers, problems } = this;
    return {
      measuredMs: NOW_MS,
      traffic,
      brokers,
      problems,
      movingPartitions: 0,
      problemCount: problems.length,
      topics: 2,
      partitions: 12,
      groups: 1,
      queues: this.queueList.length,
      answeredBy: 1,
    };
  }
  topics: StatisticsSource["topics"] = async ({ contains = "", order = "name", pageSize = 100 } = {}) => {
    this.orders.push(order);
    const found = this.topicList.filter((each) => each.topic.includes(contains));
    return { items: found.slice(0, pageSize), total: found.length, next: UNKNOWN };
  };
  queues: StatisticsSource["queues"] = async ({ order = "name" } = {}) => {
    this.orders.push(order);
    return { items: this.queueList, total: this.queueList.length, next: UNKNOWN };
  };
  load: StatisticsSource["load"] = async () => {
    const client = { nodeId: 2, protocol: "amqp", address: "10.0.0.7:51822", clientId: "import\u001b[2J", user: "ada" };
    const sources = [
      { kind: "connection", name: "2-k3f9xa-17", busy: 0.61, operations: 9_400, waiting: 0.1, client },
      { kind: "user", name: "", busy: 0.02, operations: 100, waiting: 0.3 },
    ] as const;
    return { sources, unreportedBrokers: [3] };
  };
  groups: StatisticsSource["groups"] = async ({ contains = "", order = "name" } = {}) => {
    this.orders.push(order);
    const found = this.groupList.filter((each) => each.group.includes(contains));
    return { items: found, total: found.length, next: UNKNOWN };
  };
}

async function startTop(t: TestContext, source: FakeSource, terminal = new FakeTerminal()) {
  const clock = new FakeClock(NOW_MS);
  const stop = new AbortController();
  const first = await takeSample(source, INITIAL_STATE, { rowsMax: 100, signal: stop.signal });
  const ended = runLive(topView(source, INITIAL_STATE, new Latest(first, clock)), {
    terminal,
    clock,
    intervalMs: 2_000,
    signal: stop.signal,
  });
  t.after(async () => {
    stop.abort();
    await ended;
  });
  const text = (): string => terminal.screen.join("\n");
  const press = async (...keys: readonly string[]): Promise<string> => {
    terminal.press(...keys);
    await settle();
    return text();
  };
  const tick = async (): Promise<string> => {
    clock.advance(2_000);
    await settle();
    return text();
  };
  return { terminal, text, press, tick };
}

test("top shows the busiest topics first, and other orders and lists after a key", async (t) => {
  const source = new FakeSource();
  const { text, press } = await startTop(t, source);
  assert.match(
    text(),
    /^● All is well {2}3 brokers, 2 topics, 1 consumer group\nIn 2\.1 MB\/s +Out 4\.19 MB\/s +Brokers 3 of 3 +Fullest disk 60 %/,
  );
  assert.match(text(), /TOPIC .*\norders +2\.1 MB\/s +4\.19 MB\/s +1,200\/s +3\.15 MB +6 +3 +● complete/);
  await press("s");
  assert.match(await press("g"), /billing +12 min +1,200 +▲ rising 30\/s +10\/s/);
  assert.deepEqual(source.orders, ["traffic", "size", "lagTime"]);
  assert.match(await press("tab"), /1 +● up +60 % +– +4 ms +11 ms +43 % +210 MB +2\.1 MB\/s/);
  assert.match(await press("tab"), /No queues/);
  assert.match(await press("tab"), /2-k3f9xa-17/);
  assert.match(await press("tab"), /orders/);
});

test("the load names a busy connection by its id and client, and says which broker is missing", async (t) => {
  const { press } = await startTop(t, new FakeSource(), new FakeTerminal({ columns: 80, rows: 24 }));
  const text = await press("l");
  assert.match(text, /Broker 3 did not answer, so its load is missing/);
  assert.match(
    text,
    /connection +2-k3f9xa-17 +61 % +9,400\/s +10 % +ada +amqp 10\.0\.0\.7:51822.*\nuser +\(no login\)/,
  );
  assert.match(text, /\? help$/);
  assert.match(await press("s", "s"), /longest waits first\n.*\nuser .*\nconnection /);
  assert.doesNotMatch(await press("/", ..."import"), /no login/);
});

test("the problems of one kind are one entry", async (t) => {
  const source = new FakeSource();
  source.problems = [
    ...[2, 3].map((nodeId) => problem("critical", `broker ${nodeId} is down`, "BROKER_DOWN")),
    ...Array.from({ length: 40 }, (_, at) => problem("warning", `q${at} has no worker`, "QUEUE_NO_WORKER")),
    problem("warning", "no logins"),
  ];
  const { terminal, text } = await startTop(t, source, new FakeTerminal({ columns: 80, rows: 30 }));
  assert.deepEqual(
    text()
      .replaceAll(/ \(since .*/g, "")
      .split("\n")
      .slice(0, 8),
    [
      "■ 2 brokers are down or unreachable",
      "  · broker 2 is down",
      "  → mend: broker 2 is down",
      "  · broker 3 is down",
      "▲ 40 queues have waiting jobs and no worker",
      "  · q0 has no worker",
      "  → mend: q0 has no worker",
      "▲ no logins",
    ],
  );
  terminal.resize(60, 5);
  assert.match(text(), /^■ 2 brokers .*\n {2}and 41 more problems\n/);
});

test("a pipe gets each problem and the names of topics, where a terminal gets kinds and display names", async () => {
  const source = new FakeSource();
  source.problems = [0, 1, 2, 3, 4].map((at) => problem("warning", `q${at} has no worker`, "QUEUE_NO_WORKER"));
  source.topicList = [topic("amqp-16", { display: displayName({ kind: "AMQP queue", name: "to pay", vhost: "/" }) })];
  const sample = await takeSample(source, INITIAL_STATE, { rowsMax: 100, signal: new AbortController().signal });
  const text = () =>
    plainLines(sample, "12:00")
      .map((line) => line.map(textOf).join(""))
      .join("\n");
  assert.equal(withTerminal(false, text).match(/^▲ q\d has no worker .*\n {2}→ mend: q\d/gm)?.length, 5);
  assert.match(withTerminal(false, text), /^amqp-16 /m);
  assert.match(withTerminal(true, text), /^▲ 5 queues have .*^to pay \(AMQP queue\) /ms);
});

test("the most urgent problems come first, with their remedies if there is room", async (t) => {
  const source = new FakeSource();
  source.problems = [
    problem("critical", "broker 3 is down"),
    problem("warning", "billing is stuck"),
    problem("warning", "the disk is nearly full"),
  ];
  const { terminal, text } = await startTop(t, source, new FakeTerminal({ columns: 80, rows: 24 }));
  assert.match(
    text(),
    /^■ broker 3 is down \(since \d\d:\d\d\)\n {2}→ mend: broker 3 is down\n▲ billing is stuck .*\n {2}→ mend: billing is stuck\n▲ the disk/,
  );
  terminal.resize(60, 5);
  assert.match(text(), /^■ broker 3 is down \(since \d\d:\d\d\)\n {2}and 2 more problems\n/);
  terminal.resize(20, 24);
  assert.match(
    text(),
    /^■ broker 3 is down\n {2}\(since \d\d:\d\d\)\n {2}→ mend: broker 3\n {4}is down\n/,
    "no word is lost",
  );
});

test("a stuck group shows the record and the owner, whose description cannot disturb the screen", async (t) => {
  const source = new FakeSource();
  const stalled = {
    topic: "orders",
    partition: 3,
    offset: 4_711,
    sinceMs: NOW_MS - 700_000,
    memberId: "m-1",
    clientId: "工\u001b[2J\u0007\r\n",
  };
  const unread = { ...stalled, memberId: UNKNOWN, clientId: UNKNOWN };
  source.groupList = [
    group("billing", { stalled }),
    group("unread", { stalled: unread }),
    group("unknown", { lagMs: UNKNOWN, lagRecords: UNKNOWN, lagGrowth: UNKNOWN }),
  ];
  const { terminal, press } = await startTop(t, source, new FakeTerminal({ columns: 140, hasColours: true }));
  const shown = await press("g");
  assert.match(shown, /billing .*▲ stuck for 12 min .*orders\/3 offset 4711, 工�\[2J���/);
  assert.match(
    shown,
    /unread .*▲ unread for 12 min .*orders\/3 offset 4711/,
    "without a consumer, no record is to blame",
  );
  assert.match(shown, /unknown +– +– +–/);
  assert.ok(!terminal.written.includes("\u0007"));
});

test("a lost broker is shown as down; a lost cluster leaves the last numbers, and top goes on", async (t) => {
  const source = new FakeSource();
  const { text, press, tick } = await startTop(t, source);
  source.brokers = [broker(1), broker(2), down(3)];
  await press("b");
  assert.match(text(), /Brokers 2 of 3/);
  assert.match(text(), /\n +3 +■ down +– +– +–/);
  assert.match(await press("s"), /STATE .*\n +3 +■ down/, "first, because it needs attention");
  source.isLost = true;
  assert.match(await tick(), /^■ Not updated since \d\d:\d\d:\d\d: .*no broker answers/);
  assert.match(text(), /3 +■ down/);
  source.isLost = false;
  source.brokers = [broker(1), broker(2), broker(3)];
  assert.doesNotMatch(await tick(), /Not updated|down/);
});

test("a filter selects names while it is typed, and Escape removes it", async (t) => {
  const { press } = await startTop(t, new FakeSource());
  assert.doesNotMatch(await press("/", "p", "a", "q"), /orders|payments/);
  const found = await press("backspace");
  assert.match(found, /filter: pa_/);
  assert.match(found, /\npayments/);
  assert.doesNotMatch(found, /\norders/);
  assert.match(await press("return"), /filter: pa\n/);
  assert.match(await press("escape"), /\norders/);
});

test("a pause keeps the numbers until it ends, but another list is loaded", async (t) => {
  const source = new FakeSource();
  const { press, tick } = await startTop(t, source);
  assert.match(await press("p"), /PAUSED/);
  source.topicList = [topic("new")];
  assert.match(await tick(), /\norders/);
  assert.match(await press("g"), /\nbilling/);
  assert.doesNotMatch(await press("p", "t"), /\norders|PAUSED/);
});

test("every screen fits, from 60×15 on", async (t) => {
  const source = new FakeSource();
  source.topicList = Array.from({ length: 300 }, (_, at) =>
    topic(`${"long-".repeat(30)}${at}`, { leaderlessPartitions: at }),
  );
  source.problems = Array.from({ length: 40 }, (_, at) =>
    problem("critical", `problem ${at} ${"with many words ".repeat(9)}`),
  );
  const { terminal, press } = await startTop(t, source);
  for (const [columns, rows] of [
    [60, 15],
    [61, 16],
    [80, 24],
    [100, 30],
    [220, 60],
    [20, 4],
  ] as const) {
    terminal.resize(columns, rows);
    for (const key of ["t", "g", "b"]) {
      await press(key);
      assert.ok(terminal.screen.length <= rows, `${columns}×${rows}, ${key}: ${terminal.screen.length} lines`);
      for (const line of terminal.screen) assert.ok(widthOf(line) <= columns, `${columns}×${rows}, ${key}: ${line}`);
    }
  }
});

test("the list scrolls to rows that are not loaded yet", async (t) => {
  const source = new FakeSource();
  source.topicList = Array.from({ length: 300 }, (_, at) => topic(`topic-${at}`));
  const { press } = await startTop(t, source);
  assert.match(await press("end"), /topic-299 .*\nq quit/);
  assert.match(await press("home"), /\ntopic-0 /);
});

test("a broker that differs from the others is marked", async (t) => {
  const source = new FakeSource();
  source.brokers = [broker(1), broker(2, { syncMs: 900 }), broker(3)];
  const { press } = await startTop(t, source);
  assert.match(await press("b"), /\n +1 +● up +60 % +– +4 ms .*\n +2 +● up +60 % +– +▲ 900 ms /);
});

test("an update writes only the lines that have changed", async (t) => {
  const source = new FakeSource();
  const { terminal, tick, text } = await startTop(t, source);
  const before = terminal.written.length;
  await tick();
  source.topicList = [topic("orders"), topic("payments", { partitions: 7 })];
  await tick();
  const written = terminal.written.slice(before);
  assert.match(written, /payments/);
  assert.doesNotMatch(written, /orders|TOPIC|quit/);
  terminal.resize(100, 30);
  assert.match(text(), /\norders/);
});

test("? explains the keys, and the next key returns to the list", async (t) => {
  const { press } = await startTop(t, new FakeSource());
  assert.match(await press("?"), /change the order/);
  assert.match(await press("escape"), /\norders/);
});

test("top shows queue groups, and unreported jobs as unknown", async (t) => {
  const source = new FakeSource();
  const mailer: QueueStatistics = {
    ...{
      topic: "emails",
      group: "mailer",
      paused: false,
      unreportedPartitions: 0,
      waiting: 1_200,
      delayed: 0,
      running: 0,
      retrying: 0,
      dead: 0,
    },
    ...{ oldestWaitingMs: 725_000, heldKeys: 0, fullPartitions: 0, workers: 0, donePerSecond: 0, failedPerSecond: 0 },
  };
  source.queueList = [mailer, { ...mailer, group: "audit", unreportedPartitions: 1 }];
  const { press } = await startTop(t, source);
  assert.match(
    await press("w"),
    /2 QUEUES .*\nQUEUE GROUP .*\nmailer .* 1,200 +12 min +0 .*▲ no worker\naudit .* ≥ 1,200 +≥ 12 min +– /,
  );
});
