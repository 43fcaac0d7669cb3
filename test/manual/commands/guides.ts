import { http, jobs, python, pythonApps, schemas } from "./guides/build.ts";
import { backup, clusterFile, mirror, tieredStorage } from "./guides/copies.ts";
import { disasters } from "./guides/disasters.ts";
import { deployment, install, upgrades } from "./guides/install.ts";
import { kafka } from "./guides/kafka.ts";
import { monitoring, performance, verification } from "./guides/monitoring.ts";
import { mqtt } from "./guides/mqtt.ts";
import { rabbitmq } from "./guides/rabbitmq.ts";
import { readme } from "./guides/readme.ts";
import { rocketmq } from "./guides/rocketmq.ts";
import { addPartitions, scaling } from "./guides/scaling.ts";
import { security } from "./guides/security.ts";
import type { Guide } from "./steps.ts";

const trust: Guide = {
  page: "docs/start/trust.md",
  steps: [],
  omissions: [{ marks: ["npm run suite", "suite faults"], reason: "test/scripts tests the command with stubs" }],
};

/** The longest pages come first, so that those that run at once end at about the same time. */
export const GUIDES: readonly Guide[] = [
  disasters,
  scaling,
  tieredStorage,
  mirror,
  readme,
  mqtt,
  security,
  kafka,
  install,
  rabbitmq,
  rocketmq,
  monitoring,
  backup,
  upgrades,
  clusterFile,
  http,
  jobs,
  schemas,
  addPartitions,
  verification,
  deployment,
  performance,
  python,
  pythonApps,
  trust,
];
