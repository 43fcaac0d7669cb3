import { amqpDriver } from "./amqp-driver.ts";
import type { Driver } from "./driver.ts";
import { grpcAnyBrokerDriver, grpcCallsDriver, grpcLeaderDriver } from "./grpc-drivers.ts";
import { kafkaDriver } from "./kafka-driver.ts";
import { mqttDriver } from "./mqtt-driver.ts";
import { remotingDriver } from "./remoting-driver.ts";
import { rocketmqDriver } from "./rocketmq-driver.ts";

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
