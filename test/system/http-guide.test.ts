/** The programs of docs/build/http.md run as they are written. */
import assert from "node:assert/strict";
import { execFile, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { after, before, test } from "node:test";
import { promisify } from "node:util";
import { type Quire, text } from "../../src/client/index.ts";
import { InProcessCluster } from "../support/in-process-cluster.ts";
import { untilQueue } from "./queue-workload.ts";

const GUIDE = readFileSync("docs/build/http.md", "utf8");
const [FIRST_STEPS = "", ...WORKERS] = [...GUIDE.matchAll(/```\w+\n(.*?)```/gs)].map(([, code = ""]) => code);
const ENVIRONMENT = { ...process.env, no_proxy: "*" };
let cluster: InProcessCluster;
let quire: Quire;

before(async () => {
  cluster = await InProcessCluster.start({ brokers: 1, http: true, flags: ["--http-api", "on"] });
  quire = await cluster.connect();
});
after(() => cluster[Symbol.asyncDispose]());

const lacking = (...programs: string[]): string | false =>
  programs.some((program) => spawnSync(program, ["--version"]).error) && `needs ${programs.join(" and ")}`;

const pointed = (code: string, topic: string): string =>
  code.replaceAll("localhost:9601", cluster.httpAddresses[0] as string).replaceAll("/emails", `/${topic}`);

test("the first commands send and read", { skip: lacking("curl", "jq") }, async () => {
  await quire.topic("first").create({ partitions: 1 });
  const script = `set -e; quire() { :; }\n${pointed(FIRST_STEPS, "first")}`;

  const { stdout } = await promisify(execFile)("sh", ["-c", script], { env: ENVIRONMENT });

  assert.match(stdout, /^{"partition":0,"offset":0}\n{"records":\[{"partition":0,"offset":1}\]}\n{"to": "ada@/);
});

for (const [program, file, needs] of [
  ["sh", "worker.sh", ["curl", "jq"]],
  ["php", "worker.php", ["php"]],
  ["ruby", "worker.rb", ["ruby"]],
] as const) {
  test(`${file} finishes a good job, and fails a bad one`, { skip: lacking(...needs) }, async () => {
    const topic = quire.topic(program, { serializer: text });
    await topic.create({ partitions: 1 });
    await topic.queue("mailer").create({ retries: { attempts: 1 } });
    await topic.sendAll(["not JSON", '{"to": "ada@example.com", "note": "a\\nb"}']);
    const worker = spawn(program, [], { env: ENVIRONMENT, detached: true, stdio: ["pipe", "pipe", "ignore"] });
    const [printed, closed] = [once(worker.stdout, "data"), once(worker, "close")];
    try {
      worker.stdin.end(pointed(WORKERS.find((code) => code.includes(file)) ?? "", program));

      await untilQueue(topic.queue("mailer"), ({ dead, totals }) => dead === 1 && totals.done === 1);

      assert.equal(String(await printed), "sending to ada@example.com\n");
    } finally {
      process.kill(-(worker.pid as number), "SIGKILL");
      await closed;
    }
  });
}
