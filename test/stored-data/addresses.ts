import { freePorts } from "../../src/tools/local-cluster/free-ports.ts";

/** The `host:port` of each listener of one broker. */
export type Addresses = Readonly<Record<"grpc" | "peer" | "kafka" | "amqp" | "mqtt" | "rocketmq" | "remoting", string>>;

export async function freeAddresses(): Promise<Addresses> {
  const addresses = (await freePorts(7)).map((port) => `127.0.0.1:${port}`);
  const [grpc = "", peer = "", kafka = "", amqp = "", mqtt = "", rocketmq = "", remoting = ""] = addresses;
  return { grpc, peer, kafka, amqp, mqtt, rocketmq, remoting };
}

export const addressFlags = ({ grpc, peer, kafka, amqp, mqtt, rocketmq, remoting }: Addresses) => ({
  listen: grpc,
  "peer-listen": peer,
  "kafka-listen": kafka,
  "amqp-listen": amqp,
  "mqtt-listen": mqtt,
  "rocketmq-listen": rocketmq,
  "rocketmq-remoting-listen": remoting,
});
