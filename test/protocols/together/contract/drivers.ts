import { amqpDriver } from "./amqp-driver.js";
import type { Driver } from "./driver.js";
import { grpcAnyBrokerDriver, grpcCallsDriver, grpcLeaderDriver } from "./grpc-drivers.js";
import { kafkaDriver } from "./kafka-driver.js";
import { mqttDriver } from "./mqtt-driver.js";
import { remotingDriver } from "./remoting-driver.js";
import { rocketmqDriver } from "./rocketmq-driver.js";

export const drivers: readonly Driver[] = [
  grpcCallsDriver,
  grpcLeaderDriver,
  grpcAnyBrokerDriver,
  kafkaDriver,
  amqpDriver,
  mqttDriver,
  rocketmqDriver,
  remotingDriver,
];
