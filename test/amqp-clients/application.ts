/**
 * The tests of an application or framework. Its driver takes a command and the URL of a broker:
 *
 * - `serve` runs the workers. It prints `started`, and `read N` for the message N of `produce`.
 * - `call` uses each feature once, and ends. Both commands print `saw TEXT` for each result.
 * - `produce` sends numbered messages for ever, and prints `acked N` when the application reports success.
 */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { Program } from "../support/outside-clients/program.ts";
import { until } from "../support/until.ts";
import { PYTHON, PYTHON_PATH, stageTest } from "./stage.ts";
import { killWithoutLoss } from "./survive.ts";

/** The address of the node that all applications share, if RabbitMQ is installed. */
const RABBITMQ = process.env["RABBITMQ_ADDRESS"];

export interface Application {
  /** Returns the driver's command line. It runs in `folder`, which is removed afterwards. */
  readonly driver: (folder: string) => readonly string[];
  /** The topic of the queue that `produce` fills. Each broker is killed while it leads this topic. */
  readonly topic: string;
  /** The results of one `call`, in any order. RabbitMQ and Quire must both give exactly these. */
  readonly results: readonly string[];
}

export const pythonDriver = (module: string) => (): string[] => [...PYTHON, "-m", module];

export function applicationTests({ driver, topic, results }: Application): void {
  const env = { PYTHONPATH: PYTHON_PATH };
  const skip = RABBITMQ === undefined && "RabbitMQ is not installed; add --install --only rabbitmq";

  void test("RabbitMQ gives the expected results", { skip }, async () => {
    const cwd = mkdtempSync(join(tmpdir(), "quire-application-"));
    const start = (command: string): Program =>
      new Program(command, [...driver(cwd), command, `amqp://guest:guest@${RABBITMQ}`], join(cwd, "log"), { cwd, env });
    const service = start("serve");
    let caller: Program | undefined;
    try {
      await assertResults(service, () => (caller = start("call")), results);
    } finally {
      await Promise.all([service.kill(), caller?.kill()]);
      rmSync(cwd, { recursive: true, force: true });
    }
  });

  stageTest(
    "Quire gives the same results, loses nothing while each broker is killed, and repeats them",
    async (stage) => {
      await using serviceSide = await stage.balancerFrom(3);
      await using callerSide = await stage.balancerFrom(2);
      const start = (command: string, url: string): Program =>
        stage.start(command, [...driver(stage.folder), command, url], { cwd: stage.folder, env });
      const service = start("serve", serviceSide.url);
      const call = (): Program => start("call", stage.urlOf(2));
      await assertResults(service, call, results);
      await killWithoutLoss(stage, topic, { producer: start("produce", callerSide.url), consumer: service });
      await assertResults(service, call, results);
    },
  );
}

async function assertResults(service: Program, call: () => Program, expected: readonly string[]): Promise<void> {
  const untilServed = (what: string, condition: () => boolean): Promise<void> =>
    until(() => {
      service.assertNotCrashed();
      return condition();
    }, what);
  await untilServed("the service has started", () => service.events("started").length > 0);
  const earlierLines = service.lines.length;
  const caller = call();
  await caller.finish();
  const results = (): string[] =>
    [...caller.lines, ...service.lines.slice(earlierLines)].flatMap((line) => /^saw (.*)/.exec(line)?.[1] ?? []);
  try {
    await untilServed("all results have arrived", () => results().length >= expected.length);
  } finally {
    // After a timeout, the difference says which results are missing.
    assert.deepEqual(results().sort(), [...expected].sort());
  }
}
