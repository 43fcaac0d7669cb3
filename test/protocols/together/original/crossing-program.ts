/** The part of `npm run suite clients mqtt -- --only original` that needs AMQP. */
import { freePorts } from "../../../../src/tools/local-cluster/free-ports.ts";
import { RabbitmqNode } from "../../../amqp-clients/rabbitmq/rabbitmq-node.ts";
import { stageTest } from "../../../mqtt-clients/mqtt-stage.ts";
import { findDifferences, searchOf } from "../../../support/finder/find-differences.ts";
import { CLIENT_FOLDER } from "../../../support/outside-clients/client-stage.ts";
import { crossingSubject } from "./crossing-subject.ts";

const [plugin = "", ...amqp] = (await freePorts(4)).map((port) => `127.0.0.1:${port}`);

stageTest(
  "messages cross amq.topic as in RabbitMQ",
  async (stage) => {
    await using node = await RabbitmqNode.start(CLIENT_FOLDER, {
      plugins: ["rabbitmq_mqtt"],
      settings: [`mqtt.listeners.tcp.1 = ${plugin}`],
    });
    const subject = crossingSubject({
      original: { mqtt: [plugin], amqp: [node.address] },
      quire: { mqtt: stage.addresses, amqp },
    });
    await findDifferences(subject, searchOf("1-20", 10));
  },
  "none",
  (nodeId) => ["--amqp-listen", amqp[nodeId - 1] ?? "", "--mqtt-exchange", "amq.topic"],
);
