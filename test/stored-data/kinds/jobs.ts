import assert from "node:assert/strict";
import { until } from "../../support/until.ts";
import { untilCounts, workOff } from "./helpers.ts";
import { HOUR_MS, type Kind, RARELY } from "./kind.ts";

const DAY_MS = 24 * HOUR_MS;

/** Jobs in every state, a paused queue group and a schedule. */
export const jobs: Kind<{ round: number; doneOffset: number; postponedOffset: number }> = {
  level: 3,
  async prepare({ quire }) {
    const mail = quire.topic("mail");
    await mail.create({ partitions: 1 });
    await mail.queue("mailer").create({ order: "key", afterDeadLetter: "hold", retries: { attempts: 7 } });
    await mail.queue("archive").create({ limits: { concurrency: 5 } });
    await mail.queue("archive").pause();
  },
  async write({ quire, round }) {
    const mail = quire.topic<string>("mail");
    const queue = mail.queue("mailer");
    const before = await untilCounts(queue);
    const send = (name: string, options: object = {}) =>
      mail.send(`${name} ${round}`, { key: `${name} ${round}`, ...options });
    const done = await send("done", { jobId: `done-${round}`, deduplicateMs: DAY_MS });
    await send("dead");
    await send("held", { key: `dead ${round}` });
    const postponed = await send("postponed");
    await send("delayed", { delayMs: DAY_MS, priority: 3, tenant: "shop" });
    await queue.cancel(await send("cancelled", { delayMs: DAY_MS }));
    await mail.schedule(`leap-day-${round}`, "greeting", { cron: RARELY, timeZone: "Europe/Berlin", key: "all" });
    await mail.schedule("deleted", "never", { everyMs: DAY_MS });
    await mail.unschedule("deleted");

    const worker = await mail.work(
      "mailer",
      (value, job) => {
        if (value.startsWith("dead")) job.deadLetter("on purpose");
        if (value.startsWith("postponed")) job.retryAfter(DAY_MS);
      },
      { order: "key" },
    );
    await untilCounts(queue, ({ dead, retrying, totals, unwrittenDeadLetters }) => {
      const isDone = totals.done > before.totals.done && unwrittenDeadLetters === 0;
      return isDone && dead === before.dead + 1 && retrying === before.retrying + 1;
    });
    await worker.close();
    return { round, doneOffset: done.offset, postponedOffset: postponed.offset };
  },
  async check({ quire, isRestored }, notes) {
    const mail = quire.topic<string>("mail");
    const queue = mail.queue("mailer");
    const all = (name: string): string[] => notes.map(({ round }) => `${name} ${round}`);
    for (const { round, doneOffset } of notes) {
      const again = await mail.send("again", { key: `done ${round}`, jobId: `done-${round}` });
      assert.equal(again.duplicateOf, doneOffset);
    }
    // A backup below level 10 lacks the times of postponed jobs.
    if (!isRestored) assert.equal((await untilCounts(queue)).retrying, notes.length);
    for (const { postponedOffset: offset } of notes) await queue.promote({ partition: 0, offset });
    await mail.send("new", { key: "new" });
    const first = await workOff(mail, "mailer", notes.length + 1);
    assert.deepEqual(first.sort(), ["new", ...all("postponed")].sort());

    await queue.retryDead("all");
    const revived = await workOff(mail, "mailer", 2 * notes.length);
    for (const { round } of notes) {
      const ofKey = revived.filter((value) => value.endsWith(` ${round}`));
      assert.deepEqual(ofKey, [`dead ${round}`, `held ${round}`]);
    }
    for (const job of await queue.jobs("delayed")) await queue.promote(job);
    assert.deepEqual((await workOff(mail, "mailer", notes.length)).sort(), all("delayed").sort());
  },
};

/** A job whose worker has a stored lease when the brokers end. */
export const runningJobs: Kind<boolean> = {
  level: 3,
  async write({ quire, isLast }) {
    if (!isLast) return false;
    const renders = quire.topic("renders");
    await renders.create({ partitions: 1 });
    await renders.send("unfinished");
    const started = Promise.withResolvers<void>();
    const neverEnd = (): Promise<never> => {
      started.resolve();
      return new Promise(() => {});
    };
    await renders.work("run", neverEnd, { strict: true, leaseMs: 2_000, retries: { delayMsMin: 1, delayMsMax: 1 } });
    await started.promise;
    return true;
  },
  async check({ quire }) {
    assert.deepEqual(await workOff(quire.topic("renders"), "run", 1), ["unfinished"]);
  },
};

/** Delayed jobs whose segments retention has deleted. The log carries copies of their records. */
export const carriedJobs: Kind<number> = {
  level: 8,
  async prepare({ quire }) {
    await quire.topic("reminders").create({ partitions: 1, settings: { retentionMs: 1_000, segmentAgeMs: 1_000 } });
    await quire.topic("reminders").queue("run").create();
  },
  async write({ quire, round }) {
    const reminders = quire.topic("reminders");
    const { offset } = await reminders.send(round, { delayMs: DAY_MS });
    await until(
      async () => (await reminders.offsets("earliest")).get(0) === offset + 1,
      "retention has passed the job",
    );
    return round;
  },
  async check({ quire }, rounds) {
    const reminders = quire.topic<number>("reminders");
    for (const job of await reminders.queue("run").jobs("delayed")) await reminders.queue("run").promote(job);
    assert.deepEqual(new Set(await workOff(reminders, "run", rounds.length)), new Set(rounds));
  },
};

/** Kept results, unique and replaced jobs, and the settings of level 9. */
export const jobFeatures: Kind<{ round: number; uniqueOffset: number }> = {
  level: 9,
  async prepare({ quire }) {
    const exports = quire.topic("exports");
    await exports.create({ partitions: 1 });
    await exports.queue("Run").create({
      keepFinished: { ms: DAY_MS },
      tenantLimits: { concurrency: 2 },
      abandonAfterMs: 100 * DAY_MS,
    });
    await exports.queue("filtered").create({ filter: { key: "eu.*" } });
    await exports.schedule("leap-day", "all", { cron: RARELY, overlap: "skip" });
  },
  async write({ quire, round }) {
    const exports = quire.topic<string>("exports");
    const later = { delayMs: DAY_MS, key: `eu.${round}` };
    const unique = await exports.send(`unique ${round}`, { ...later, jobId: `unique-${round}`, unique: true });
    await exports.send(`replaced ${round}`, { ...later, jobId: `draft-${round}`, replace: true });
    await exports.send(`replacing ${round}`, { ...later, jobId: `draft-${round}`, replace: true });
    const finished = { key: "eu.done", jobId: `done-${round}`, tenant: "shop", retries: { attempts: 2 } };
    await exports.send(`done ${round}`, finished);
    await using _worker = await exports.work("Run", (value) => `result of ${value}`);
    await exports.queue("Run").result(`done-${round}`);
    return { round, uniqueOffset: unique.offset };
  },
  async check({ quire }, notes) {
    const exports = quire.topic<string>("exports");
    const queue = exports.queue("Run");
    for (const { round, uniqueOffset } of notes) {
      assert.equal((await queue.job(`done-${round}`))?.result, `result of done ${round}`);
      const again = await exports.send("again", { key: `eu.${round}`, jobId: `unique-${round}`, unique: true });
      assert.equal(again.duplicateOf, uniqueOffset);
      await queue.promote(`draft-${round}`);
    }
    const ran = await workOff(exports, "Run", notes.length);
    assert.deepEqual(new Set(ran), new Set(notes.map(({ round }) => `replacing ${round}`)));
  },
};

/** Flows in which one of two children has finished. */
export const flows: Kind<number> = {
  level: 9,
  async prepare({ quire }) {
    for (const name of ["reports", "queries", "reviews"]) {
      await quire.topic(name).create({ partitions: 1 });
      await quire.topic(name).queue("run").create();
    }
  },
  async write({ quire, round }) {
    const queries = quire.topic("queries");
    const before = await untilCounts(queries.queue("run"));
    const children = [queries, quire.topic("reviews")].map((topic) => ({ topic, group: "run", value: round }));
    await quire.sendFlow({ topic: quire.topic("reports"), group: "run", value: round, children });
    await using _worker = await queries.work("run", (value) => `query ${value}`);
    await untilCounts(queries.queue("run"), ({ totals }) => totals.done > before.totals.done);
    return round;
  },
  async check({ quire }, rounds) {
    const results = new Map<unknown, string>();
    await using _children = await quire.topic("reviews").work("run", (round) => `review ${round}`);
    await using _parents = await quire.topic("reports").work("run", async (round, job) => {
      results.set(round, (await job.children()).map(({ result }) => result).join());
    });
    await until(() => results.size === rounds.length, "all parents have run");
    assert.deepEqual(results, new Map(rounds.map((round) => [round, `query ${round},review ${round}`])));
  },
};
