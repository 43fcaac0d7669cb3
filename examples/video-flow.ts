// A flow: a video is published when its sizes are encoded, and the sender waits for the result.
import { connect } from "quiremq";

const { QUIRE_BROKERS = "localhost:9701" } = process.env;
const quire = await connect({ brokers: QUIRE_BROKERS.split(",") });
const encodings = quire.topic<{ video: string; height: number }>("encodings");
const releases = quire.topic<{ video: string }>("releases");
await encodings.create({ ifNotExists: true });
await releases.create({ ifNotExists: true });

await encodings.work("encoder", ({ video, height }, job) =>
  height > 1080 ? job.deadLetter("the source is too small") : `${video}-${height}.mp4`,
);

await releases.work(
  "publisher",
  async ({ video }, job) => {
    const children = await job.children<string>();
    for (const { state, error } of children)
      if (state !== "done") console.log(`${video}: left out a size, because ${error}`);
    return children.flatMap(({ result }) => result ?? []);
  },
  // Only `result` below needs this. A parent always gets the results of its children.
  { keepFinished: { ms: 3_600_000 } },
);

// All four jobs are created, or none.
const video = "holiday";
const release = await quire.sendFlow({
  topic: releases,
  group: "publisher",
  value: { video },
  children: [
    { topic: encodings, group: "encoder", value: { video, height: 480 } },
    { topic: encodings, group: "encoder", value: { video, height: 1080 } },
    // By default, the failure of a child fails its parent.
    { topic: encodings, group: "encoder", value: { video, height: 2160 }, onFailure: "ignore" },
  ],
});

const files = await releases.queue("publisher").result<string[]>(release);
console.log(`${video}: published ${files.join(" and ")}`);

await encodings.queue("encoder").discardDead("all");
await quire.close();
