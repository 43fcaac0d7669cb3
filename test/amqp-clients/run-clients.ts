/** The command `npm run test:amqp`. The README of this folder describes it. */
import { condaPackage, goDriver, installation, nodePackages, ownDependency, pythonPackages } from "../support/outside-clients/installation.js";
import { runSuites } from "../support/outside-clients/run-suites.js";
import { sourceOf } from "./source-of.js";

const NEST = "12.6.3";

/** Downloads the jars of a profile of pom.xml, and compiles these programs. */
const jars = (name: string, version: string, ...programs: string[]) =>
  installation({
    name,
    version,
    tools: ["java", "javac", "mvn"],
    sources: ["java/pom.xml", ...programs].map(sourceOf),
    commands: (folder) => [
      [
        ...["mvn", "-q", "-B", "-f", sourceOf("java/pom.xml"), "dependency:copy-dependencies", `-P${name}`, `-Dclient.version=${version}`],
        ...[`-DoutputDirectory=${folder}`, `-DmarkersDirectory=${folder}`],
      ],
      ...programs.map((program) => ["javac", "-proc:none", "-cp", "*", "-d", ".", sourceOf(program)]),
    ],
  });

await runSuites("AMQP", import.meta.url, {
  amqplib: [ownDependency("amqplib"), "amqplib"],
  nestjs: [nodePackages(`@nestjs/microservices@${NEST}`, `@nestjs/core@${NEST}`, "amqp-connection-manager@5.0.1", "amqplib@2.4.4"), "nestjs"],
  pika: [pythonPackages("pika==1.5.2"), "pika"],
  "aio-pika": [pythonPackages("aio-pika==10.2.1"), "aio-pika"],
  celery: [pythonPackages("celery==5.7.0"), "celery"],
  spring: [jars("spring-rabbit", "4.1.0", "java/SpringDriver.java"), "spring"],
  "perf-test": [jars("perf-test", "2.22.1"), "perf-test"],
  "amqp091-go": [goDriver(sourceOf("go"), "amqp091-go", "-tags", "integration", "github.com/rabbitmq/amqp091-go"), "amqp091-go"],
  rabbitmq: [condaPackage("rabbitmq-server", "4.2.5"), "rabbitmq"],
});
