/** The pages that grow a cluster or a topic. */
import { devCluster, openBroker, SERVING } from "../machines.ts";
import { check, checkSoon, type Guide, given, run, save, start } from "../steps.ts";

/** Returns a script that applies a filter of jq to the partitions of `orders`. */
const partitions = (filter: string): string =>
  `quire topic describe orders --json | jq -c '.partitionStates | ${filter}'`;
const BROKERS_IN_USE = partitions("map(.replicas[]) | unique");
const REPLICA_COUNTS = partitions("map(.replicas | length) | unique");
const LEADERS = partitions("map(.leader) | unique");

export const scaling: Guide = {
  page: "docs/operate/scaling.md",
  steps: [
    // On a slow machine, the automatic moves would otherwise take the work of the commands.
    given("no automatic moves", "export QUIRE_BALANCE_DELAY_MS=1h"),
    devCluster(),
    run("quire topic create orders"),
    run("seq 100000", { prints: /100,000 records/ }),
    start("quire server --node-id 4", { prints: SERVING }),
    checkSoon("the broker joins", "quire cluster status", /127\.0\.0\.1:9704/),
    run("quire cluster rebalance --dry-run"),
    check("the dry run moves nothing", BROKERS_IN_USE, /^\[1,2,3]$/m),
    run("quire cluster rebalance"),
    check("the new broker has replicas", BROKERS_IN_USE, /^\[1,2,3,4]$/m),
    run("quire topic describe orders"),
    run("quire partition move"),
    check("the partition is on these brokers", partitions(".[0].replicas"), /^\[4,2,3]$/m),
    run("--replicas 4"),
    check("each partition has four replicas", REPLICA_COUNTS, /^\[4]$/m),
    run("--replicas 3"),
    check("each partition has three replicas", REPLICA_COUNTS, /^\[3]$/m),
    run("quire broker drain"),
    check("the broker leads nothing", LEADERS, /^\[1,2,3]$/m),
    check("the broker keeps its replicas", BROKERS_IN_USE, /^\[1,2,3,4]$/m),
    run("quire broker resume"),
    start("quire server --node-id 5", { prints: SERVING }),
    checkSoon("the status lists the new broker", "quire cluster status", /127\.0\.0\.1:9705/),
    run("quire broker replace"),
    check("the new broker has the replicas of the old one", BROKERS_IN_USE, /^\[1,2,3,5]$/m),
    run("quire broker remove"),
    check("the replicas are on the other brokers", BROKERS_IN_USE, /^\[1,2,3]$/m),
    checkSoon("the removed brokers exit", "jobs -r | wc -l", /^1$/m),
    run("quire move list", { prints: /Nothing is moving/ }),
    run("quire move throttle 50MB/s", { prints: /50(\.0)? MB\/s/ }),
    run("quire move cancel"),
    run("quire move throttle 0", { prints: /without a throttle/ }),
    check("no record is lost", "quire consume orders --to-end 2>&- | sort -u | wc -l", /^100000$/m),
    save("rebuildAfterMs", "rebuild.yaml"),
    check("a broker accepts the setting", "quire config --config rebuild.yaml", /rebuildAfterMs +30 min/),
    save("processes: auto", "processes.yaml"),
    check("a broker accepts the setting", "quire config --config processes.yaml", /processes +auto/),
  ],
};

export const addPartitions: Guide = {
  page: "docs/operate/partitions.md",
  steps: [
    openBroker(),
    given(
      "a topic with records and a group",
      "quire topic create orders --partitions 6",
      "seq 100 | sed 's/.*/key-& 1/' | quire produce orders --key-separator ' '",
      "quire group reset billing --topic orders --to earliest",
    ),
    run("--keep-order --dry-run", { prints: /billing/ }),
    check("the dry run adds no partition", partitions("length"), /^6$/m),
    run("quire topic update orders --partitions 12 --keep-order"),
    check("the topic has the partitions", partitions("length"), /^12$/m),
    check("the topic shows parents and fences", "quire topic describe orders", /parent|fence/i),
    check("the group shows its wait", "quire group describe billing", /waits for partition \d to reach offset/),
  ],
};
