/** The long suites. `.ci/run` has a function for each, which installs what it needs and runs it. */
import { PARTS } from "../../test/simulation/mutants/mutant.ts";

export interface Suite {
  readonly name: string;
  /** Roughly, on two cores. */
  readonly minutes: number;
  /** What the machine must have besides Node. */
  readonly needs: string;
  readonly checks: string;
  /** The folder whose README has the details. */
  readonly folder?: string;
  /** The options of each piece, if a release runs the suite in pieces so that an interruption loses less. */
  readonly pieces?: readonly (readonly string[])[];
}

const CLIENT_TOOLS = "Python, Go, Maven, micromamba";

export const SUITES: readonly Suite[] = [
  {
    name: "simulation",
    minutes: 80,
    needs: "",
    folder: "test/simulation",
    checks:
      "Whole clusters in simulated time, under crashes, power cuts, damaged disks, " +
      "broken networks and wrong clocks, with all features together.",
    pieces: ["mixed", "random", "features", "tiers"].map((piece) => ["--piece", piece]),
  },
  {
    name: "heavy",
    minutes: 10,
    needs: "root, micromamba, the git history",
    checks:
      "The slowest tests, most of them on real clusters: full disks, lost quorums, the contract of all protocols.",
  },
  {
    name: "thorough",
    minutes: 35,
    needs: "",
    checks: "All cases of the tests that CI only samples, such as a fault at every step of a scenario.",
  },
  {
    name: "mutants",
    minutes: 100,
    needs: "",
    checks: "The simulation and the tests find each of several hundred mistakes that are planted in the code.",
    pieces: PARTS.map((part) => ["--only", part]),
  },
  {
    name: "model",
    minutes: 35,
    needs: "Maven",
    folder: "test/model",
    checks: "A TLA+ model of quorums and transactions keeps its invariants, within bounds.",
  },
  {
    name: "faults",
    minutes: 25,
    needs: "root",
    folder: "test/faults",
    checks: "Real brokers lose nothing when they are killed, paused, cut off, without power or on a sick disk.",
  },
  {
    name: "soak",
    minutes: 60,
    needs: "",
    folder: "test/soak",
    checks: "An hour of all five protocols loses nothing, and no broker keeps growing.",
  },
  {
    name: "tiers",
    minutes: 5,
    needs: "root, micromamba",
    folder: "test/tiers",
    checks: "Tiered storage on MinIO and SeaweedFS survives kills of brokers and of the store.",
  },
  {
    name: "kafka",
    minutes: 30,
    needs: CLIENT_TOOLS,
    folder: "test/kafka-clients",
    checks: "Real Kafka clients survive kills; answers are compared with Kafka's.",
  },
  {
    name: "amqp",
    minutes: 15,
    needs: CLIENT_TOOLS,
    folder: "test/amqp-clients",
    checks: "The same for AMQP clients and applications, and RabbitMQ.",
  },
  {
    name: "mqtt",
    minutes: 10,
    needs: CLIENT_TOOLS,
    folder: "test/mqtt-clients",
    checks: "The same for MQTT clients and applications, and Mosquitto.",
  },
  {
    name: "rocketmq",
    minutes: 35,
    needs: "Python, Go, Maven, root",
    folder: "test/rocketmq-clients",
    checks: "The same for RocketMQ clients, and RocketMQ.",
  },
  {
    name: "python_client",
    minutes: 5,
    needs: "Python",
    folder: "python",
    checks: "The Python package loses and doubles no record in ten rounds of kills and freezes.",
  },
  {
    name: "languages",
    minutes: 5,
    needs: "Python, Go, Maven",
    folder: "proto",
    checks: "The guide for other languages works word for word.",
  },
  {
    name: "manual",
    minutes: 6,
    needs: "root, micromamba, the git history",
    folder: "test/manual/commands",
    checks: "The commands of the guides do what their pages say.",
  },
  {
    name: "package",
    minutes: 5,
    needs: "",
    checks: "The installed packages work in three test runners, and with the oldest accepted peer dependencies.",
  },
  {
    name: "publishing",
    minutes: 5,
    needs: "Debian or Ubuntu, Python, micromamba",
    folder: "scripts/release",
    checks: "The files of a release install, and run on each Node that they accept.",
  },
  {
    name: "releases",
    minutes: 15,
    needs: "the git history",
    folder: "test/release",
    checks: "The programs and tests of each earlier release pass with today's package.",
  },
  {
    name: "deploy",
    minutes: 10,
    needs: "root, Python, micromamba",
    folder: "test/deploy/artefacts",
    checks: "The image, Compose file, chart, Debian package and alerts work.",
  },
  {
    name: "bench",
    minutes: 20,
    needs: "micromamba",
    checks: "Every benchmark, and every trial of a limit, still runs.",
  },
];
