// Moving from BullMQ. The comment above each step shows the same step with BullMQ. docs/move-in/bullmq.md has tables.
import { randomUUID } from "node:crypto";
import { connect } from "quiremq";

type Video = { file: string };

// const queue = new Queue("videos", { connection });
const { QUIRE_BROKERS = "localhost:9701" } = process.env;
const quire = await connect({ brokers: QUIRE_BROKERS.split(",") });
const videos = quire.topic<Video>("videos");
await videos.create({ partitions: 1, ifNotExists: true });

// { defaultJobOptions: { attempts: 3, backoff: { type: "exponential", delay: 100 } } }
const queue = videos.queue("encoder");
await queue.create({ retries: { attempts: 3, delayMsMin: 100 } });

// const events = new QueueEvents("videos", { connection });
const events = await queue.events();

// await queue.add("encode", { file: "holiday.mov" }, { jobId });
const jobId = randomUUID();
await videos.send({ file: "holiday.mov" }, { jobId });
const again = await videos.send({ file: "holiday.mov" }, { jobId });
if (again.duplicateOf !== undefined) console.log("holiday.mov: skipped a duplicate");

// { priority: 1 } is the highest priority of BullMQ, and 9 is the highest of Quire.
await videos.send({ file: "news.mov" }, { priority: 9 });
// { delay: 500 }
await videos.send({ file: "premiere.mov" }, { delayMs: 500 });
await videos.sendAll([{ file: "shaky.mov" }, { file: "notes.txt" }]); // queue.addBulk(…)

// await queue.upsertJobScheduler("nightly", { pattern: "0 3 * * *", tz: "Europe/Berlin" }, { data: { file: "digest.mov"
// } });
await videos.schedule("nightly", { file: "digest.mov" }, { cron: "0 3 * * *", timeZone: "Europe/Berlin" });

// const worker = new Worker("videos", async (job) => { … job.data … }, { connection, concurrency: 1 });
const worker = await videos.work(
  "encoder",
  async ({ file }, job) => {
    // throw new UnrecoverableError("not a video");
    if (!file.endsWith(".mov")) return job.deadLetter("not a video");
    // job.attemptsMade is 0 in the first attempt, and job.attempt is 1.
    if (file === "shaky.mov" && job.attempt === 1) throw new Error("the encoder crashed");
    job.progress(0.5); // await job.updateProgress(50);
    console.log(`${file}: encoded in attempt ${job.attempt}`);
  },
  { concurrency: 1 },
);

// events.on("completed", …); events.on("failed", …);
let finished = 0;
for await (const { kind, error } of events) {
  if (kind === "failed" || kind === "dead") console.log(`event ${kind}: ${error}`);
  if ((kind === "done" || kind === "dead") && ++finished === 5) break;
}

// await queue.getJobCounts();
const { waiting, delayed, dead } = await queue.describe();
console.log(`waiting ${waiting}, delayed ${delayed}, dead ${dead}`);

await queue.discardDead("all"); // await queue.clean(0, 0, "failed");
await videos.unschedule("nightly"); // await queue.removeJobScheduler("nightly");
await worker.close();
await quire.close();
