// Runs before an upgrade or a rollback. If it fails, Helm changes nothing.
// It asks the cluster which brokers leave, because a rollback runs the hook as it was rendered for an earlier revision.
import { spawnSync } from "node:child_process";

const { REPLICAS, POD_DOMAIN, COMPLETE_WITHIN_SECONDS } = process.env;

function fail(message) {
  console.error(message);
  process.exit(1);
}

const quire = (args, output = "inherit") => spawnSync("quire", args, { encoding: "utf8", stdio: ["ignore", output, "inherit"] });

// The exit code does not count, because it also reports critical problems.
const { stdout } = quire(["cluster", "status", "--json", "--timeout", "30s"], "pipe");
if (!stdout) fail("The cluster does not answer, so nothing was changed. If this change repairs it and does not lower replicas, repeat it with --no-hooks.");

// Pod N runs the brokers N, N + 1000 and so on.
const leaving = JSON.parse(stdout).brokers.filter(({ nodeId, address }) => nodeId % 1000 > Number(REPLICAS) && address.includes(`.${POD_DOMAIN}:`));
leaving.sort((a, b) => b.nodeId - a.nodeId);
// All removals begin before the first wait. Otherwise replicas would be copied to brokers that leave next.
for (const flags of [["--no-wait"], []]) {
  for (const { nodeId } of leaving) {
    if (quire(["broker", "remove", String(nodeId), "--yes", ...flags]).status !== 0) fail(`Broker ${nodeId} was not removed, so all pods stay.`);
  }
}

// Kubernetes restarts the pods from the highest number down, even while one with a lower number is down.
if (COMPLETE_WITHIN_SECONDS !== "0" && quire(["cluster", "status", "--wait", "--timeout", `${COMPLETE_WITHIN_SECONDS}s`]).status !== 0) {
  fail("A restart could stop partitions now, or the cluster has a critical problem, so no pod was changed. If this upgrade is the repair, repeat it with --set hook.completeWithinSeconds=0.");
}
