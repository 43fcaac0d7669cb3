/** Runs the pipeline, and the tests of franz-go's package kgo that use a cluster. Its other tests need none. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { CLIENT_FOLDER } from "../support/outside-clients/client-stage.ts";
import { COMPRESSIONS, type Driver, driverArguments, nameOf, runPipeline } from "./pipeline.ts";
import { type Stage, stageTest } from "./stage.ts";

const TESTS_MS_MAX = 480_000;

const SHORT_TESTS = `
  TestUnknownGroupOffsetFetchPinned TestPing TestIssue1034 TestIssue325 TestConsumeTopicRetrieval TestConsumeTopicRetrieval_Many
  TestIssue337 TestDirectPartitionPurge TestIssue434 TestAddRemovePartitions TestPauseIssue489 TestPauseIssueOct2023
  TestIssue523 TestIssue648 TestIssue810 TestIssue865 TestPooling TestGroupSimple TestHookPollStart
  TestConsumeMaxDecompressBatchBytes TestClient_Produce TestIssue769
  TestIssueProduceSyncManualPartitionNegativeDoesNotPanic TestIssue831 TestClient_ProduceLargeMessages`;

const LEFT_OUT = {
  "TestShareGroup, TestShareGroupETL, TestShareGroupAckOnClose, TestShareGroupOffsetsAdmin, TestConsumeRegexShareSkipsInternal":
    "the suite share checks share groups with the Java client",
  "TestConsumeRegex, Test848RegexBrokerResolves": "they expect the topic __consumer_offsets",
  TestIssueProduceBrokerTooOldFailsRecords: "it skips itself, because Produce 2 is advertised",
  TestOAuthAuth: "it sends an unsigned token without TLS",
  "TestSCRAMAuth, TestSCRAMAuthBadCredentials": "they send passwords without TLS",
};

/** Resolves when all these tests have passed. */
async function runTests(stage: Stage, names: readonly string[]): Promise<void> {
  const env = {
    KGO_SEEDS: stage.brokers,
    KGO_TEST_RECORDS: "3000",
    KGO_TEST_MAX_TOPIC_PARTS: "7",
    KGO_LOG_LEVEL: process.env["KEEP_LOGS"] === "true" ? "info" : "none",
  };
  const program = stage.start(
    "kgo",
    [
      join(CLIENT_FOLDER, "tests"),
      "-test.v",
      "-test.parallel=8",
      `-test.timeout=${TESTS_MS_MAX}ms`,
      `-test.run=^(${names.join("|")})$`,
    ],
    { env },
  );
  // The program has a time limit of its own, after which it prints what each test is waiting for.
  const code = await program.ended();
  const verdicts = program.lines.flatMap((line) => /^\s*--- (\w+: \S+)/.exec(line)?.[1] ?? []);
  assert.deepEqual(
    verdicts.filter((verdict) => !verdict.startsWith("PASS")),
    [],
  );
  assert.deepEqual(
    names.filter((name) => !verdicts.includes(`PASS: ${name}`)),
    [],
  );
  assert.equal(code, 0);
}

const driver: Driver = (stage, command, task) =>
  stage.start(nameOf(command, task), [join(CLIENT_FOLDER, "driver"), ...driverArguments(command, task)]);

stageTest(
  "all compressions, groups of both protocols, and transactions lose nothing and repeat nothing committed while brokers are killed",
  (stage) =>
    runPipeline(stage, {
      driver,
      compressions: COMPRESSIONS,
      groups: { Classic: {}, New: { serverSideBalancer: true } },
    }),
);

stageTest("the tests of producers, consumers and requests pass", (stage) =>
  runTests(stage, SHORT_TESTS.trim().split(/\s+/)),
);

// No broker is killed, because these tests fail at any error of a group, also at one from which the client recovers.
stageTest(
  "TestGroupETL and TestTxnEtl pass with all balancers, both group protocols and static members",
  async (stage) => {
    for (const name of ["TestGroupETL", "TestTxnEtl"]) await runTests(stage, [name]);
  },
);

for (const [names, reason] of Object.entries(LEFT_OUT)) console.log(`does not apply: ${names}; ${reason}`);
