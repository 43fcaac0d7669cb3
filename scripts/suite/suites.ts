/** The long suites. `.ci/suites.sh` has their commands. */
import { PARTS } from "../../test/simulation/mutants/mutant.ts";

export interface Suite {
  readonly name: string;
  /** Each part can run alone, and has its own result in a release. */
  readonly parts: readonly string[];
  /** Roughly, on two cores. */
  readonly minutes: number;
  /** What the machine must have besides Node. */
  readonly needs: string;
  readonly checks: string;
  /** The folders whose READMEs have the details. */
  readonly folders: readonly string[];
}

export const SUITES: readonly Suite[] = [
  {
    name: "simulation",
    parts: ["chosen", "random", "mixed", "thorough"],
    minutes: 75,
    needs: "",
    checks:
      "Whole clusters in simulated time, under crashes, power cuts, damaged disks, broken networks and wrong clocks, " +
      "with all features together. Also all cases of the tests that CI only samples, such as a fault at every step.",
    folders: ["test/simulation"],
  },
  {
    name: "mutants",
    parts: PARTS,
    minutes: 55,
    needs: "",
    checks: "The simulation, and the tests of consensus and storage, find about 260 mistakes planted in the code.",
    folders: ["test/simulation"],
  },
  {
    name: "model",
    parts: [],
    minutes: 35,
    needs: "Maven",
    checks: "A TLA+ model of quorums and transactions keeps its invariants, within bounds.",
    folders: ["test/model"],
  },
  {
    name: "faults",
    parts: ["tiers", "brokers"],
    minutes: 25,
    needs: "root, micromamba",
    checks:
      "Real brokers lose nothing when they are killed, paused, cut off, without power or on a sick disk. " +
      "Tiered storage on MinIO and SeaweedFS survives kills of brokers and of the store.",
    folders: ["test/faults", "test/tiers"],
  },
  {
    name: "soak",
    parts: [],
    minutes: 60,
    needs: "",
    checks: "An hour of all five protocols loses nothing, and no broker keeps growing.",
    folders: ["test/soak"],
  },
  {
    name: "clients",
    parts: ["languages", "python", "mqtt", "amqp", "kafka", "rocketmq"],
    minutes: 90,
    needs: "root, Python, Go, Maven, micromamba",
    checks:
      "Real clients survive kills, and answers are compared with those of Kafka, RabbitMQ, Mosquitto and RocketMQ. " +
      "The Python package loses and doubles no record. The guide for other languages works word for word.",
    folders: ["test/PROTOCOL-clients", "python", "proto"],
  },
  {
    name: "packages",
    parts: ["publishing", "manual", "installed", "last-release", "deploy"],
    minutes: 35,
    needs: "root, Debian or Ubuntu, Python, micromamba, the git history",
    checks:
      "The files of a release install and run, also in three test runners and with the oldest accepted peer " +
      "dependencies. The commands of the guides, the programs of the last release, the image, the chart and the " +
      "alerts work.",
    folders: ["scripts/release", "test/manual/commands", "test/release", "test/deploy/artefacts"],
  },
  {
    name: "bench",
    parts: [],
    minutes: 20,
    needs: "micromamba",
    checks: "Every benchmark, and every trial of a limit, still runs.",
    folders: ["scripts/bench", "scripts/limits"],
  },
];
