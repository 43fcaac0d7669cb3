/** The command `npm run suite clients kafka`. The README of this folder describes it. */
import { runSuites } from "../support/outside-clients/run-suites.ts";
import { CLIENTS } from "./installations.ts";

await runSuites("Kafka", import.meta.url, {
  "java-3.9": [CLIENTS["java-3.9"], "java"],
  "java-4.4": [CLIENTS["java-4.4"], "java"],
  streams: [CLIENTS["java-4.4"], "streams"],
  admin: [CLIENTS["java-4.4"], "admin"],
  share: [CLIENTS["java-4.4"], "share"],
  connect: [CLIENTS["java-3.9"], "connect"],
  mirror: [CLIENTS["java-4.4"], "mirror"],
  original: [CLIENTS["java-4.4"], "original"],
  python: [CLIENTS.python, "python"],
  sentry: [CLIENTS.sentry, "sentry"],
  kcat: [CLIENTS.kcat, "kcat"],
  "franz-go": [CLIENTS["franz-go"], "franz-go"],
  sarama: [CLIENTS.sarama, "sarama"],
  "old-sarama": [CLIENTS["old-sarama"], "old-sarama"],
  faust: [CLIENTS.faust, "faust"],
  "native-groups": [CLIENTS["java-4.4"], "native-groups"],
  kafkajs: [CLIENTS.kafkajs, "kafkajs"],
  platformatic: [CLIENTS.platformatic, "platformatic"],
});
