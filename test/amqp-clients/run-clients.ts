/** The command `npm run suite clients amqp`. The README of this folder describes it. */
import {
  condaPackage,
  goDriver,
  mavenJars,
  nodePackages,
  ownDependency,
  pythonPackages,
} from "../support/outside-clients/installation.ts";
import { runSuites } from "../support/outside-clients/run-suites.ts";
import { RabbitmqNode } from "./rabbitmq/rabbitmq-node.ts";
import { sourceOf } from "./source-of.ts";

const NEST = "12.9.0";
const POM = sourceOf("java/pom.xml");
const RABBITMQ = condaPackage("rabbitmq-server", "4.2.5");

/** RabbitMQ starts slowly, so the applications share one node. */
let sharedNode: RabbitmqNode | undefined;
async function withRabbitmq(): Promise<NodeJS.ProcessEnv> {
  if (!RABBITMQ.lacks()) sharedNode ??= await RabbitmqNode.start(RABBITMQ.folder);
  return { RABBITMQ_ADDRESS: sharedNode?.address };
}

await runSuites("AMQP", import.meta.url, {
  amqplib: [ownDependency("amqplib"), "amqplib"],
  nestjs: [
    nodePackages(
      `@nestjs/microservices@${NEST}`,
      `@nestjs/core@${NEST}`,
      "amqp-connection-manager@5.0.1",
      "amqplib@2.4.6",
    ),
    "nestjs",
  ],
  pika: [pythonPackages("pika==1.5.2"), "pika"],
  "aio-pika": [pythonPackages("aio-pika==10.2.11"), "aio-pika"],
  celery: [pythonPackages("celery==5.7.0"), "celery"],
  spring: [mavenJars(POM, "spring-rabbit", "4.2.1", sourceOf("java/SpringDriver.java")), "spring"],
  "perf-test": [mavenJars(POM, "perf-test", "2.22.1"), "perf-test"],
  "amqp091-go": [
    goDriver(sourceOf("go"), "amqp091-go", "-tags", "integration", "github.com/rabbitmq/amqp091-go"),
    "amqp091-go",
  ],
  "rabbit-hole": [goDriver(sourceOf("go-management"), "rabbit-hole"), "rabbit-hole"],
  original: [RABBITMQ, "original"],
  shovel: [RABBITMQ, "shovel"],
  nameko: [pythonPackages("nameko==2.14.1", "kombu==5.7.0", "eventlet==0.41.4"), "nameko", withRabbitmq],
  taskiq: [pythonPackages("taskiq==0.13.0", "taskiq-aio-pika==0.6.1", "aio-pika==10.2.11"), "taskiq", withRabbitmq],
  faststream: [pythonPackages("faststream==0.7.9", "aio-pika==10.2.11"), "faststream", withRabbitmq],
  moleculer: [nodePackages("moleculer@0.15.2", "amqplib@0.10.9"), "moleculer", withRabbitmq],
  rascal: [nodePackages("rascal@21.0.1", "amqplib@0.10.9"), "rascal", withRabbitmq],
  "spring-stream": [
    mavenJars(POM, "spring-cloud-stream", "5.1.1", sourceOf("java/StreamDriver.java")),
    "spring-stream",
    withRabbitmq,
  ],
}).finally(() => sharedNode?.[Symbol.asyncDispose]());
