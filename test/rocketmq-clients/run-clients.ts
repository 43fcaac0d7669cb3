/** The command `npm run suite clients rocketmq`. The README of this folder describes it. */
import { lacks } from "../deploy/artefacts/tools.ts";
import type { Installation } from "../support/outside-clients/installation.ts";
import { runSuites } from "../support/outside-clients/run-suites.ts";
import { CLIENTS } from "./languages.ts";
import { REMOTING_CLIENTS } from "./remoting/clients.ts";
import { ROCKETMQ } from "./rocketmq-server.ts";

const parts = [ROCKETMQ, CLIENTS.java, CLIENTS.node, CLIENTS.python, ...Object.values(REMOTING_CLIENTS)];
const brokerWithClients: Installation = {
  ...ROCKETMQ,
  lacks: () => parts.map((part) => part.lacks()).find(Boolean) ?? lacks("unshare", "nsenter", "ip"),
  async install() {
    for (const part of parts) await part.install();
  },
};

const broker: Installation = { ...ROCKETMQ, lacks: () => ROCKETMQ.lacks() || lacks("unshare", "nsenter", "ip") };

await runSuites("RocketMQ", import.meta.url, {
  java: [CLIENTS.java, "java"],
  "java-old": [CLIENTS["java-old"], "java-old"],
  node: [CLIENTS.node, "node"],
  python: [CLIENTS.python, "python"],
  "remoting-4": [REMOTING_CLIENTS.java4, "remoting-4"],
  "remoting-5": [REMOTING_CLIENTS.java5, "remoting-5"],
  spring: [REMOTING_CLIENTS.spring, "spring"],
  go: [REMOTING_CLIENTS.go, "go"],
  rocketmq: [brokerWithClients, "rocketmq"],
  original: [broker, "original"],
});
