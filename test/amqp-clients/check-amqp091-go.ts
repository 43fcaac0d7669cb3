import assert from "node:assert/strict";
import { join } from "node:path";
import { CLIENT_FOLDER } from "../support/outside-clients/client-stage.ts";
import { stageTest } from "./stage.ts";
import { type Driver, SURVIVES, survive } from "./survive.ts";

const driver: Driver = (stage, command, args) =>
  stage.start(command, [join(CLIENT_FOLDER, "driver"), command, ...args]);

stageTest(SURVIVES, (stage) => survive(stage, driver));

/**
 * The tests of integration_test.go. Those of the library's other files need no broker, or restart one through Docker.
 */
const TESTS = `TestIntegration.*
  TestExchangePassiveOnMissingExchangeShouldError TestQuickPublishOnly TestPublishEmptyBody TestPublishEmptyBodyWithHeadersIssue67
  TestQuickPublishConsumeOnly TestQuickPublishConsumeBigBody TestRoundTripAllFieldValueTypes61 TestDeclareArgsXMessageTTL
  TestDeclareArgsRejectToDeadLetterQueue TestDeadlockConsumerIssue48 TestRepeatedChannelExceptionWithPublishAndMaxProcsIssue46
  TestChannelExceptionWithCloseIssue43 TestCorruptedMessageIssue7 TestChannelCounterShouldNotPanicIssue136
  TestExchangeDeclarePrecondition TestRabbitMQQueueTTLGet TestRabbitMQQueueNackMultipleRequeue TestConsumerCancelNotification
  TestConcurrentChannelAndConnectionClose TestShouldNotWaitAfterConnectionClosedIssue44
  TestDeliveryAckShouldReturnSpecificErrorOnClosedChannel TestShouldNotWaitAfterConnectionClosedNewChannelCreatedIssue11
  TestAckShouldNotCloseChannel_GH296`;
const TEST_COUNT = 62;

stageTest(
  "the library's integration tests pass",
  async (stage) => {
    const flags = ["-test.v", "-test.timeout=480s", `-test.run=^(${TESTS.split(/\s+/).join("|")})$`];
    const program = stage.start("tests", [join(CLIENT_FOLDER, "tests"), ...flags], {
      env: { AMQP_URL: stage.urlOf(1) },
    });
    const code = await program.ended();
    const verdicts = program.lines.flatMap((line) => /^--- (\w+: \S+)/.exec(line)?.[1] ?? []);
    const others = verdicts.filter((verdict) => !verdict.startsWith("PASS"));
    assert.deepEqual(
      [others, verdicts.length, code],
      [[], TEST_COUNT, 0],
      program.lines.filter((line) => !/^(=== RUN|--- PASS)/.test(line)).join("\n"),
    );
  },
  "none",
  // The tests check less with other products.
  ["--amqp-product", "RabbitMQ"],
);
