import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../../src/base/errors.ts";
import { relayedWorkLimits } from "../../../../src/base/limits.ts";
import { Scheduler } from "../../../../src/base/scheduler/scheduler.ts";
import { systemRandom } from "../../../../src/base/system-ports.ts";
import type { LocalQueues } from "../../../../src/core/broker/queues/local-queues.ts";
import type {
  LeaseDelivery,
  LeasedOffsets,
  Outcome,
  Settlement,
} from "../../../../src/core/broker/queues/queues-port.ts";
import type { QueueGroupInfo } from "../../../../src/core/cluster/queue-info.ts";
import type {
  NumberedSettlement,
  WorkChannel,
  WorkChannelEvents,
  WorkOrder,
  WorkReport,
} from "../../../../src/server/routing/streams/work/work-channel.ts";
import { work } from "../../../../src/server/routing/streams/work.ts";
import { FakeClock, settle } from "../../../support/fake-clock.ts";
import { fakeSessionCall } from "../../../support/fake-session-call.ts";
import { FakeView } from "../../../support/fake-view.ts";

const GROUP = { id: 1, topic: "jobs", name: "workers" } as QueueGroupInfo;
const LEASE_MS = 10_000;
const NO_VERDICT = { late: [], lost: [], settled: [] };
const ACCEPTED = { ...NO_VERDICT, cancelled: [] };
const { patienceMsMin, silenceMs, tickMs } = relayedWorkLimits;

const jobs = (partition: number, leaseId: number, ...offsets: number[]): LeasedOffsets => ({
  partition,
  leaseId,
  offsets,
});
const result = (leased: LeasedOffsets, outcome: Outcome = "done"): Settlement => ({
  ...leased,
  outcome,
  error: "",
  delayMs: 0,
  progress: undefined,
});

/** The leader's end of a channel. It answers pings by itself, unless it is frozen. */
class FakeLeader implements WorkChannel {
  readonly settlements: NumberedSettlement[] = [];
  readonly events: WorkChannelEvents;
  isFrozen = false;
  isClosed = false;
  #creditTotal = 0;
  #sent = 0;
  #ping = 0;
  #waitingPriority = -1;

  constructor(events: WorkChannelEvents) {
    this.events = events;
  }

  get credit(): number {
    return Math.max(0, this.#creditTotal - this.#sent);
  }

  get outcomes(): string[] {
    return this.settlements.map(({ outcome, leaseId, offsets }) => `${outcome} ${leaseId} ${offsets}`);
  }

  send({ creditTotal, settlements, ping }: WorkOrder): void {
    this.#creditTotal = creditTotal;
    this.settlements.push(...settlements);
    if (ping !== 0 && !this.isFrozen) this.report({ pong: ping });
    else this.#ping = ping || this.#ping;
  }

  thaw(): void {
    this.isFrozen = false;
    this.report({ pong: this.#ping });
  }

  close(): void {
    this.isClosed = true;
  }

  report(report: Partial<WorkReport>): void {
    this.#waitingPriority = report.waitingPriority ?? this.#waitingPriority;
    this.events.receive({
      reminders: [],
      leases: [],
      lost: [],
      cancelled: [],
      askedBack: [],
      results: [],
      pong: 0,
      waitingPriority: this.#waitingPriority,
      ...report,
    });
  }

  lease(leased: LeasedOffsets): void {
    this.#sent += leased.offsets.length;
    this.report({ leases: [{ ...leased, priorities: [], records: Buffer.alloc(100) } as unknown as LeaseDelivery] });
  }

  answer(outcome: Partial<WorkReport["results"][number]["outcome"]> = {}): void {
    const { id } = this.settlements.at(-1) as NumberedSettlement;
    this.report({
      results: [{ id, outcome: outcome instanceof QuireError ? outcome : { ...NO_VERDICT, ...outcome } }],
    });
  }
}

type Session = ReturnType<typeof fakeSessionCall>;

/** Broker 1 accepts the worker. Broker 2 leads partition 0, and broker 3 partition 1. */
async function start(
  room: number,
  { held = [], prepare }: { held?: LeasedOffsets[]; prepare?: (session: Session, view: FakeView) => void } = {},
) {
  const clock = new FakeClock(1_000);
  const view = new FakeView(1);
  view.addTopic("jobs", 2);
  const lead = (partition: number, nodeId: number): void => view.setLeader({ topic: "jobs", partition }, nodeId, 1);
  for (const partition of [0, 1]) lead(partition, partition + 2);
  const session = fakeSessionCall(clock);
  prepare?.(session, view);
  const leaders = new Map<number, FakeLeader>();
  const taker = {
    ...{ workerId: "w", description: "", leaseMs: LEASE_MS, room, isCongested: false, held, events: [] as string[] },
    deliver({ leaseId, offsets }: LeaseDelivery): void {
      taker.room -= offsets.length;
      taker.events.push(`jobs ${leaseId} ${offsets}`);
    },
    revoke: ({ leaseId, offsets }: LeasedOffsets, why: string) =>
      void taker.events.push(`${why} ${leaseId} ${offsets}`),
    end: ({ reason }: QuireError) => void taker.events.push(reason),
  };
  const queues = { view: { isDeleted: () => false } } as unknown as LocalQueues;
  const at = (nodeId: number): FakeLeader => leaders.get(nodeId) as FakeLeader;
  const openWorkChannel = ({ nodeId }: { nodeId: number }, _: unknown, events: WorkChannelEvents): FakeLeader => {
    leaders.set(nodeId, new FakeLeader(events));
    return at(nodeId);
  };
  const worker = work(
    { view, queues, clock, random: systemRandom, scheduler: new Scheduler(clock), openWorkChannel },
    GROUP,
    taker,
    session.call,
  );
  /** Lets time pass, without renewals. */
  const pass = async (ms = 0): Promise<void> => {
    await settle();
    for (let left = ms; left > 0; left -= tickMs) {
      clock.advance(Math.min(left, tickMs));
      await settle();
    }
    await settle();
  };
  const makeRoom = (jobsMax: number): Promise<void> => {
    taker.room = jobsMax;
    worker.offer();
    return pass();
  };
  await pass();
  return {
    worker,
    taker,
    session,
    clock,
    leaders,
    at,
    lead,
    pass,
    makeRoom,
    credits: () => [at(2).credit, at(3).credit],
  };
}

test("the room is spread over idle leaders, and moves to waiting jobs only when its recall is answered", async () => {
  const { at, credits, pass } = await start(4);
  assert.deepEqual(credits(), [2, 2]);

  at(2).isFrozen = true;
  at(3).report({ waitingPriority: 0 });
  await pass();
  assert.deepEqual(credits(), [0, 2]);

  at(2).thaw();
  await pass();
  assert.deepEqual(credits(), [0, 4]);

  at(3).report({ waitingPriority: -1 });
  await pass();
  assert.deepEqual(credits(), [2, 2]);
});

test("the room for one job goes to the higher priority, and to leaders of the same priority in turn", async () => {
  const { at, credits, makeRoom, pass } = await start(0);
  at(2).report({ waitingPriority: 3 });
  at(3).report({ waitingPriority: 5 });
  const turns: number[] = [];
  for (let leaseId = 1; leaseId <= 5; leaseId++) {
    await makeRoom(1);
    const partition = credits().indexOf(1);
    turns.push(partition);
    at(partition + 2).lease(jobs(partition, leaseId, leaseId));
    if (leaseId === 2) at(3).report({ waitingPriority: 3 });
    await pass(1);
  }

  assert.deepEqual(turns, [1, 1, 0, 1, 0]);
});

test("a leader that does not deliver loses its room, its late job is released, and it gets more time in its next turn", async () => {
  const { at, credits, makeRoom, pass, taker } = await start(0);
  at(2).report({ waitingPriority: 5 });
  at(3).report({ waitingPriority: 0 });
  await makeRoom(1);
  at(2).isFrozen = true;
  await pass(patienceMsMin);
  assert.deepEqual(credits(), [0, 1]);

  at(3).lease(jobs(1, 1, 0));
  await pass(100);
  at(2).lease(jobs(0, 2, 0));
  at(2).thaw();
  await makeRoom(1);
  assert.deepEqual([taker.events, at(2).outcomes, credits()], [["jobs 1 0"], ["release 2 0"], [0, 1]]);

  at(3).lease(jobs(1, 3, 1));
  await pass(1_500);
  await makeRoom(1);
  await pass(patienceMsMin + 100);
  assert.deepEqual(credits(), [1, 0]);
});

test("a congested worker gives no credit, and still gets the jobs that are on their way", async () => {
  const { at, credits, makeRoom, taker } = await start(4);
  taker.isCongested = true;
  await makeRoom(4);
  assert.deepEqual(credits(), [0, 0]);

  at(2).lease(jobs(0, 1, 0));

  assert.deepEqual(taker.events, ["jobs 1 0"]);
});

test("a result follows the leader until it is answered, and its repetition counts as accepted", async () => {
  const { at, lead, pass, worker } = await start(4);
  at(2).lease(jobs(0, 1, 7));
  const verdict = worker.settle(result(jobs(0, 1, 7)));
  await pass();
  lead(0, 3);
  await pass();
  at(3).report({ reminders: [jobs(0, 1, 7)] });
  at(3).answer(new QuireError("NOT_READY", "not yet"));
  await pass(relayedWorkLimits.settleRetryMs);
  await pass(relayedWorkLimits.settleRetryMs);
  at(3).answer({ settled: [7] });

  assert.deepEqual([at(2).isClosed, at(3).outcomes], [true, ["done 1 7", "done 1 7"]]);
  assert.deepEqual(await verdict, ACCEPTED);
});

test("a refusal is reported if the result was sent once, or if its job was lost before", async () => {
  const { at, pass, worker } = await start(4);
  at(2).lease(jobs(0, 1, 7, 8));
  const once = worker.settle(result(jobs(0, 1, 7)));
  await pass();
  at(2).answer({ settled: [7] });
  const twice = worker.settle(result(jobs(0, 1, 8)));
  await pass();
  at(2).report({ lost: [jobs(0, 1, 8)] });
  at(2).events.ended(new QuireError("BROKER_UNREACHABLE", "reset"));
  await pass();
  at(2).answer({ settled: [8] });

  assert.deepEqual([(await once).settled, (await twice).settled], [[7], [8]]);
});

test("a result for a partition that does not exist is refused, even if the worker claims to hold the job", async () => {
  const { worker } = await start(1, { held: [jobs(2, 1, 0)] });

  await assert.rejects(worker.settle(result(jobs(2, 1, 0))), { reason: "PARTITION_NOT_FOUND" });
});

test("reminders release the jobs that never arrived, and a lease that arrives after its release is not delivered", async () => {
  const { at, pass, taker } = await start(4, { held: [jobs(0, 1, 1, 2)] });

  at(3).report({ reminders: [jobs(0, 1, 2, 3), jobs(0, 2, 4)] });
  at(2).lease(jobs(0, 2, 4));
  await pass();

  assert.deepEqual([taker.events, at(2).outcomes], [["lost 1 1"], ["release 1 3", "release 2 4", "release 2 4"]]);
});

test("a lease that may have ended on its way is not delivered", async () => {
  const { at, clock, pass, taker } = await start(4);
  clock.stall(LEASE_MS + 1);

  at(2).lease(jobs(0, 1, 0));
  await pass();

  assert.deepEqual([taker.events, at(2).outcomes], [[], ["release 1 0"]]);
});

test("a worker that stops renewing gets no credit until it renews again", async () => {
  const { credits, pass, worker } = await start(4);
  await pass(LEASE_MS + tickMs);
  assert.deepEqual(credits(), [0, 0]);

  worker.renew();
  await pass();

  assert.deepEqual(credits(), [2, 2]);
});

test("a job whose lease the new leader does not know is revoked before it is delivered again, or after the lease time", async () => {
  const { at, lead, pass, taker } = await start(8);
  at(2).lease(jobs(0, 1, 0, 1));
  lead(0, 3);
  await pass();

  at(3).lease(jobs(0, 2, 0));
  await pass(LEASE_MS);
  assert.deepEqual(taker.events, ["jobs 1 0,1", "lost 1 0", "jobs 2 0"]);
  await pass(tickMs);

  assert.deepEqual([taker.events.at(-1), at(3).outcomes], ["lost 1 1", ["retry 1 0", "retry 1 1"]]);
});

test("the link to a silent leader is reopened, unless that broker still answers other workers", async () => {
  const { at, pass, worker } = await start(1);
  const silent = at(2);
  let messages = 0;
  silent.isFrozen = true;
  Object.assign(at(3), { isFrozen: true, messagesOfBroker: () => ++messages });
  const busy = at(3);
  worker.renew();

  await pass(silenceMs + tickMs);

  assert.deepEqual([silent.isClosed, at(2) === silent, busy.isClosed], [true, false, false]);
});

test("a closed worker still sends its results, opens no link that would fence its successor, and leaves no timer", async () => {
  const { at, clock, pass, session, worker } = await start(4);
  at(2).lease(jobs(0, 1, 0));
  const verdict = worker.settle(result(jobs(0, 1, 0)));
  session.end();
  const broken = at(3);
  broken.events.ended(new QuireError("BROKER_UNREACHABLE", "reset"));
  await pass();
  at(2).answer();
  await pass();

  assert.deepEqual([await verdict, at(3) === broken, at(2).isClosed, clock.timers], [ACCEPTED, true, true, 0]);
});

test("a closed worker gives back no job, because its successor may run it", async () => {
  const { at, lead, pass, session, worker } = await start(4);
  at(2).lease(jobs(0, 1, 0, 1));
  lead(0, 3);
  await pass(LEASE_MS - 1_000);
  // The unanswered result keeps the links open.
  const verdict = worker.settle(result(jobs(0, 1, 0)));
  await pass();
  session.end();

  at(3).report({ reminders: [jobs(0, 2, 7)] });
  await pass(2_000);

  assert.deepEqual(at(3).outcomes, ["done 1 0"]);
  at(3).answer();
  assert.deepEqual(await verdict, ACCEPTED);
});

test("a worker without a permission reaches no leader, and one whose permission is withdrawn ends", async () => {
  for (const resource of ["topic", "group"] as const) {
    const denial = { operation: "read", resource, name: resource === "topic" ? "jobs" : "workers" } as const;
    const refused = await start(1, { prepare: (session) => session.deny(denial) });
    assert.deepEqual([refused.taker.events, refused.leaders.size], [["PERMISSION_DENIED"], 0]);

    const { at, pass, session, taker, worker } = await start(1);
    session.deny(denial);
    await pass();
    assert.deepEqual([taker.events, at(2).isClosed], [["PERMISSION_DENIED"], true]);
    await assert.rejects(worker.settle(result(jobs(0, 1, 0))), { reason: "PERMISSION_DENIED" });
  }
});

test("a quota holds back credit, so that the jobs stay free for other workers", async () => {
  const { at, credits, pass } = await start(100, {
    prepare: (session) => session.setQuota({ recordsOutPerSecond: 2 }),
  });
  let delivered = 0;
  at(2).report({ waitingPriority: 0 });
  for (let step = 0; step < 10; step++) {
    await pass(tickMs);
    for (await pass(); at(2).credit > 0; await pass()) at(2).lease(jobs(0, ++delivered, delivered));
  }

  assert.ok(delivered >= 8 && delivered <= 16, `${delivered} jobs in 5 seconds`);
  assert.deepEqual(credits(), [0, 0]);
});
