// Applies the cluster file once all brokers are connected. Before that, new topics would get too few replicas. The Job's deadline limits the wait.
import { spawnSync } from "node:child_process";
import { setTimeout } from "node:timers/promises";

const quire = (args, output = "inherit") => spawnSync("quire", args, { encoding: "utf8", stdio: ["ignore", output, "inherit"] });

for (;;) {
  const { stdout } = quire(["cluster", "status", "--json"], "pipe");
  // The further brokers of a pod have node ids above 1000.
  const connected = stdout ? JSON.parse(stdout).brokers.filter(({ alive, nodeId }) => alive && nodeId < 1000).length : 0;
  if (connected >= Number(process.env.REPLICAS)) break;
  console.error(`${connected} of ${process.env.REPLICAS} brokers are connected.`);
  await setTimeout(5_000);
}
process.exitCode = quire(["apply", ...process.argv.slice(1)]).status ?? 1;
