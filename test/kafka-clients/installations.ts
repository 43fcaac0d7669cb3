/** The clients, their pinned versions, and how they get into the user's cache folder. */
import { createHash } from "node:crypto";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync } from "node:fs";
import { createRequire } from "node:module";
import { homedir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { lacks, run } from "../deploy/artefacts/tools.js";

const CACHE = join(process.env["XDG_CACHE_HOME"] || join(homedir(), ".cache"), "quire", "kafka-clients");

/** Returns the path of a file of this folder that is not compiled. */
export const sourceOf = (file: string): string => fileURLToPath(new URL(`../../../test/kafka-clients/${file}`, import.meta.url));

export interface Installation {
  readonly folder: string;
  /** Returns why the client cannot run, or false. */
  lacks(): string | false;
  /** Does nothing if the client is installed, or if a tool is missing. */
  install(): Promise<void>;
  version(): Promise<string>;
}

interface Recipe {
  readonly name: string;
  readonly version: string;
  readonly tools: readonly string[];
  /** The files that the installation is made from. After a change of one, the client must be installed again. */
  readonly sources?: readonly string[];
  readonly commands: (folder: string) => readonly (readonly string[])[];
}

function installation({ name, version, tools, sources = [], commands }: Recipe): Installation {
  const hash = createHash("sha256").update(JSON.stringify(sources.map((file) => readFileSync(sourceOf(file), "utf8"))));
  const folder = join(CACHE, `${name}-${version}-${hash.digest("hex").slice(0, 8)}`);
  return {
    folder,
    lacks: () => lacks(...tools) || (!existsSync(folder) && `${name} ${version} is not installed; add --install`),
    version: async () => version,
    async install() {
      if (lacks(...tools) || existsSync(folder)) return;
      console.log(`installing ${name} ${version} in ${folder}`);
      mkdirSync(CACHE, { recursive: true });
      // The folder gets its name last, so that an interrupted installation is not taken for a complete one.
      const partial = mkdtempSync(join(CACHE, "partial-"));
      try {
        for (const command of commands(partial)) await run(command, { cwd: partial });
        renameSync(partial, folder);
      } finally {
        rmSync(partial, { recursive: true, force: true });
      }
    },
  };
}

function kafkaJars(version: string): Installation {
  const programs = ["java/Tools.java", "java/WordCount.java"];
  return installation({
    name: "kafka",
    version,
    tools: ["java", "javac", "mvn"],
    sources: ["java/pom.xml", ...programs],
    commands: (folder) => [
      [
        ...["mvn", "-q", "-B", "-f", sourceOf("java/pom.xml"), "dependency:copy-dependencies", `-Dkafka.version=${version}`],
        ...["-DexcludeArtifactIds=slf4j-reload4j", `-DoutputDirectory=${folder}`, `-DmarkersDirectory=${folder}`],
      ],
      ["javac", "-proc:none", "-cp", "*", "-d", ".", ...programs.map(sourceOf)],
    ],
  });
}

/** Builds the executable `driver`, and the executable `tests` from the tests of `testedPackage`. The version is that of go.mod. */
function goDriver(name: string, testedPackage?: string): Installation {
  const version = new RegExp(`/${name} v(\\S+)`).exec(readFileSync(sourceOf("go/go.mod"), "utf8"))?.[1] ?? "";
  const go = ["go", "-C", sourceOf("go")];
  const commands = (folder: string) => [
    [...go, "build", "-buildvcs=false", "-o", join(folder, "driver"), `./${name}`],
    ...(testedPackage === undefined ? [] : [[...go, "test", "-c", "-vet=off", "-buildvcs=false", "-o", join(folder, "tests"), testedPackage]]),
  ];
  return installation({ name, version, tools: ["go"], sources: ["go/go.mod", `go/${name}/main.go`], commands });
}

const CONFLUENT_KAFKA = "2.16.2";
const PLATFORMATIC = "1.35.0";
const alreadyThere = { folder: "", install: async () => {} };

export const CLIENTS = {
  "java-3.9": kafkaJars("3.9.1"),
  "java-4.4": kafkaJars("4.4.0"),
  python: installation({
    name: "confluent-kafka",
    version: CONFLUENT_KAFKA,
    tools: ["python3"],
    commands: () => [["python3", "-m", "pip", "install", "-q", "--only-binary=:all:", "--target", ".", `confluent-kafka==${CONFLUENT_KAFKA}`]],
  }),
  kcat: {
    ...alreadyThere,
    lacks: () => lacks("kcat"),
    version: async () =>
      /Version (\S+) .*(librdkafka \S+)/
        .exec(await run(["kcat", "-V"]))
        ?.slice(1)
        .join(", ") ?? "unknown",
  },
  "franz-go": goDriver("franz-go", "github.com/twmb/franz-go/pkg/kgo"),
  sarama: goDriver("sarama"),
  kafkajs: { ...alreadyThere, lacks: () => false, version: async () => createRequire(import.meta.url)("kafkajs/package.json").version },
  platformatic: installation({
    name: "platformatic-kafka",
    version: PLATFORMATIC,
    tools: ["npm"],
    commands: () => [["npm", "install", "--prefix", ".", "--ignore-scripts", "--no-audit", "--no-fund", `@platformatic/kafka@${PLATFORMATIC}`]],
  }),
} as const satisfies Record<string, Installation>;
