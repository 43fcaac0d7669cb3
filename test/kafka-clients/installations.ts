/** The clients and their pinned versions. */
import { join } from "node:path";
import { lacks, run } from "../deploy/artefacts/tools.ts";
import {
  goDriver,
  type Installation,
  installation,
  nodePackages,
  ownDependency,
  pythonPackages,
} from "../support/outside-clients/installation.ts";

/** Returns the path of a file of this folder that is not compiled. */
export const sourceOf = (file: string): string => join(import.meta.dirname, file);

function kafkaJars(version: string): Installation {
  const programs = ["java/Tools.java", "java/WordCount.java"];
  return installation({
    name: "kafka",
    version,
    tools: ["java", "javac", "mvn"],
    sources: ["java/pom.xml", ...programs].map(sourceOf),
    commands: (folder) => [
      [
        ...[
          "mvn",
          "-q",
          "-B",
          "-f",
          sourceOf("java/pom.xml"),
          "dependency:copy-dependencies",
          `-Dkafka.version=${version}`,
        ],
        ...["-DexcludeArtifactIds=slf4j-reload4j", `-DoutputDirectory=${folder}`, `-DmarkersDirectory=${folder}`],
      ],
      ["javac", "-proc:none", "-cp", "*", "-d", ".", ...programs.map(sourceOf)],
    ],
  });
}

export const CLIENTS = {
  "java-3.9": kafkaJars("3.9.1"),
  "java-4.4": kafkaJars("4.4.0"),
  python: pythonPackages("confluent-kafka==2.17.0"),
  sentry: pythonPackages("sentry-kafka-schemas==3.0.4", "confluent-kafka==2.17.0"),
  kcat: {
    folder: "",
    install: async () => {},
    lacks: () => lacks("kcat"),
    version: async () =>
      /Version (\S+) .*(librdkafka \S+)/
        .exec(await run(["kcat", "-V"]))
        ?.slice(1)
        .join(", ") ?? "unknown",
  },
  "franz-go": goDriver(sourceOf("go"), "franz-go", "github.com/twmb/franz-go/pkg/kgo"),
  sarama: goDriver(sourceOf("go"), "sarama"),
  "old-sarama": goDriver(sourceOf("go-old"), "sarama"),
  faust: pythonPackages("faust-streaming==0.15.6", "aiokafka==0.15.0"),
  kafkajs: ownDependency("kafkajs"),
  platformatic: nodePackages("@platformatic/kafka@2.20.0"),
} as const satisfies Record<string, Installation>;
