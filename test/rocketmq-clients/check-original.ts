/** Sends generated sequences of both protocols to Quire and to RocketMQ. */
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { freePorts } from "../../src/tools/local-cluster/free-ports.ts";
import { findDifferences, searchOf } from "../support/finder/find-differences.ts";
import { ClientStage, stageTests } from "../support/outside-clients/client-stage.ts";
import { originalBroker, quireBroker } from "./original/brokers.ts";
import { QUIRE_FLAGS } from "./original/settings.ts";
import { startOriginal } from "./original/start-original.ts";
import { rocketmqSubject } from "./original/subject.ts";

const stageTest = stageTests("rocketmq-remoting", (secured, remoting) =>
  Object.assign(new ClientStage(secured), { remoting }),
);
const grpc = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);

stageTest(
  "Quire answers like RocketMQ, except for the listed differences",
  async (stage) => {
    const folder = join(stage.folder, "rocketmq");
    mkdirSync(folder);
    await using _server = await startOriginal(folder);
    using original = originalBroker(folder);
    using quire = quireBroker(stage.quire, { remoting: stage.remoting, grpc });
    await findDifferences(rocketmqSubject({ original, quire }), searchOf("1-80", 8));
  },
  "none",
  (nodeId) => ["--rocketmq-listen", grpc[nodeId - 1] ?? "", ...QUIRE_FLAGS],
);
