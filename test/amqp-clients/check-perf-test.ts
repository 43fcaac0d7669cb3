import assert from "node:assert/strict";
import { startJava } from "../support/outside-clients/start-java.ts";
import { stageTest } from "./stage.ts";
import { QUEUE } from "./survive.ts";

const FLAGS =
  "--quorum-queue --producers 3 --consumers 3 --confirm 50 --qos 50 --rate 200 --interval 1 --connection-recovery-interval 1";

stageTest("messages are confirmed and received while each broker is killed, and none is refused", async (stage) => {
  const program = startJava(stage, "perf-test", [
    "com.rabbitmq.perf.PerfTest",
    "--uris",
    stage.urlsFrom(1),
    "--queue",
    QUEUE,
    ...FLAGS.split(" "),
  ]);
  const rates = (name: string): number[] =>
    program.lines.flatMap((line) => new RegExp(`${name}: (\\d+) msg/s`).exec(line)?.slice(1).map(Number) ?? []);
  await stage.killInTurn(new Set([QUEUE]), async () => {
    // The next report covers a second that has begun already.
    const first = rates("received").length + 1;
    const isFlowing = (name: string): boolean => rates(name).some((rate, at) => at >= first && rate > 0);
    await stage.until("messages are confirmed and received", () => isFlowing("confirmed") && isFlowing("received"));
  });
  assert.deepEqual(new Set(rates("nacked")), new Set([0]));
});
