import assert from "node:assert/strict";
import { freePorts } from "../../src/tools/local-cluster/free-ports.ts";
import { findDifferences, searchOf } from "../support/finder/find-differences.ts";
import type { Subject } from "../support/finder/subject.ts";
import { STEADY_LEADERS } from "../support/in-process-cluster.ts";
import { CLIENT_FOLDER } from "../support/outside-clients/client-stage.ts";
import { type Brokers, ORIGINAL } from "./original/broker.ts";
import { episodeSubject } from "./original/episodes/episode-subject.ts";
import { managementSubject } from "./original/management/management-subject.ts";
import { messagingSubject } from "./original/messaging/messaging-subject.ts";
import { RabbitmqNode } from "./rabbitmq/rabbitmq-node.ts";
import { stageTest } from "./stage.ts";

/** Sequences mostly wait for disks, timers and statistics. */
const CONCURRENCY = 6;

const [originalPort = 0, ...quirePorts] = await freePorts(4);

const flagsOf = (nodeId: number): string[] => [
  ...["--amqp-management-listen", `127.0.0.1:${quirePorts[nodeId - 1]}`],
  ...["--auth-mode", "optional", "--auth-allow-plaintext", "true"],
  // A stall of the machine would otherwise end the exclusive queues.
  ...STEADY_LEADERS,
];

const startRabbitmq = (): Promise<RabbitmqNode> =>
  RabbitmqNode.start(CLIENT_FOLDER, {
    plugins: ["rabbitmq_management", "rabbitmq_consistent_hash_exchange"],
    settings: [
      "management.tcp.ip = 127.0.0.1",
      `management.tcp.port = ${originalPort}`,
      "collect_statistics_interval = 500",
    ],
  });

stageTest(
  "Quire answers like RabbitMQ",
  async (stage) => {
    await using rabbitmq = await startRabbitmq();
    const brokers: Brokers = {
      original: { name: ORIGINAL, addresses: [rabbitmq.address], apiPorts: [originalPort] },
      quire: {
        name: "Quire",
        addresses: [1, 2, 3].map((nodeId) => new URL(stage.urlOf(nodeId)).host),
        apiPorts: quirePorts,
      },
    };
    const failures: string[] = [];
    const compare = async <Step>(name: string, subject: Subject<Step>, seeds: string): Promise<void> => {
      if (name !== (process.env["SUBJECT"] ?? name)) return;
      console.log(`${name}:`);
      await findDifferences(subject, searchOf(seeds, CONCURRENCY)).catch((error) => failures.push(String(error)));
      compared += 1;
    };
    let compared = 0;
    await compare("messaging", messagingSubject(brokers), "1-12");
    await compare("management", managementSubject(brokers), "1-18");
    await compare("episodes", episodeSubject(brokers, searchOf("", CONCURRENCY).patienceMs), "1-18");
    assert.ok(compared > 0, "SUBJECT is messaging, management or episodes");
    assert.ok(failures.length === 0, failures.join("\n\n"));
  },
  "none",
  flagsOf,
);
