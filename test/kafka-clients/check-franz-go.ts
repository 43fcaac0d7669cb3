/** Runs the tests of franz-go's package kgo that use a cluster. Its other tests need none. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { CLIENT_FOLDER, type Stage, stageTest } from "./stage.js";

const SHORT_TESTS = `
  TestUnknownGroupOffsetFetchPinned TestPing TestIssue1034 TestIssue325 TestConsumeTopicRetrieval TestConsumeTopicRetrieval_Many TestConsumeRegex
  Test848RegexBrokerResolves TestIssue337 TestDirectPartitionPurge TestIssue434 TestAddRemovePartitions TestPauseIssue489 TestPauseIssueOct2023
  TestIssue523 TestIssue648 TestIssue810 TestIssue865 TestIssueFetchLargerThanBrokerMaxReadBytes TestPooling TestGroupSimple TestHookPollStart
  TestConsumeMaxDecompressBatchBytes TestClient_Produce TestIssue769 TestIssueProduceBrokerTooOldFailsRecords
  TestIssueProduceSyncManualPartitionNegativeDoesNotPanic TestIssue831 TestClient_ProduceLargeMessages`;

const LEFT_OUT = {
  "TestShareGroup, TestShareGroupETL, TestShareGroupAckOnClose, TestShareGroupOffsetsAdmin, TestConsumeRegexShareSkipsInternal": "share groups are not served",
  TestOAuthAuth: "OAUTHBEARER is not served",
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
  const program = stage.start("kgo", [join(CLIENT_FOLDER, "program"), "-test.v", "-test.parallel=4", `-test.run=^(${names.join("|")})$`], { env });
  await program.finish().finally(() => {
    const verdicts = program.lines.filter((line) => /^\s*--- /.test(line));
    assert.deepEqual(
      verdicts.filter((line) => !line.includes("--- PASS")),
      [],
    );
  });
  assert.deepEqual(
    names.filter((name) => !program.lines.some((line) => line.startsWith(`--- PASS: ${name} `))),
    [],
  );
}

stageTest("the tests of producers, consumers and requests pass", (stage) => runTests(stage, SHORT_TESTS.trim().split(/\s+/)));

for (const name of ["TestGroupETL", "TestTxnEtl"]) {
  stageTest(`${name} passes with all balancers, both group protocols and static members, while a broker is killed`, async (stage) => {
    const killOne = async (): Promise<void> => {
      await stage.until("groups have members", async () => (await stage.quire.groups().list()).filter(({ members }) => members > 0).length >= 12);
      await stage.withoutBroker(1, async () => {});
    };
    await Promise.all([runTests(stage, [name]), killOne()]);
  });
}

for (const [names, reason] of Object.entries(LEFT_OUT)) void test(names, { skip: reason }, () => {});
