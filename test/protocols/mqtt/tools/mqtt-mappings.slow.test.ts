import assert from "node:assert/strict";
import { test } from "node:test";
import { InProcessCluster } from "../../../support/in-process-cluster.ts";
import { ReusedQuire } from "../../../support/reused-quire.ts";

test("the commands map, locate and unmap names, and say what a change does", async () => {
  await using cluster = await InProcessCluster.start({
    brokers: 1,
    flags: ["--auth-mode", "optional", "--auth-allow-plaintext", "true"],
  });
  await using reused = new ReusedQuire();
  const quire = (line: string) => reused.run([...line.split(" "), "--brokers", cluster.addresses.join()]);
  const succeed = async (line: string): Promise<string> => {
    const { code, stdout, stderr } = await quire(line);
    assert.equal(code, 0, stderr);
    return stdout;
  };
  assert.match(await succeed("mqtt mappings"), /\(all others\) +mqtt +–/);
  assert.match((await quire("mqtt map sensors/# sensors")).stderr, /no topic "sensors"; create it first/);
  await succeed("topic create sensors --partitions 3");
  assert.match(await succeed("mqtt map sensors/# sensors"), /1 +sensors\/# +sensors +3\n.*MQTT topics have moved/s);
  assert.match(await succeed("mqtt map sensors/# sensors"), /Nothing has changed/);
  assert.match((await quire("mqtt map sensors/7 mqtt --position 2")).stderr, /can never match/);
  assert.deepEqual(JSON.parse(await succeed("mqtt map 007 sensors --position 1 --partitions 1 --json")).mappings[0], {
    filter: "007",
    topic: "sensors",
    partitions: 1,
  });
  assert.equal(
    await succeed("mqtt mappings --name 007"),
    "007 goes to partition 0 of topic sensors, because it matches 007.\n",
  );
  assert.match((await quire("topic delete sensors --yes")).stderr, /quire mqtt unmap/);
  assert.match((await quire("mqtt unmap sensors/+")).stderr, /no mapping has the filter/);
  assert.match(await succeed("mqtt map sensors/# sensors --levels 2,4"), /sensors\/# +sensors +3 +2,4\n/);
  assert.match((await quire("mqtt map sensors/# sensors --levels 4,2")).stderr, /rising numbers from 1 to 64/);
  assert.match((await quire("mqtt map sensors/# sensors --levels two")).stderr, /numbers such as 2,4/);
  assert.match(await succeed("mqtt map sensors/# sensors"), /Nothing has changed/);
  assert.doesNotMatch(await succeed("mqtt map sensors/# sensors --levels all"), /LEVELS/);
  await succeed("mqtt unmap sensors/#");
  assert.match(await succeed("mqtt mappings --name sensors/7"), /topic mqtt, because it matches no mapping/);
  assert.ok(
    cluster.logOf(1).some((line) => line["part"] === "audit" && JSON.stringify(line).includes('"filter":"007"')),
  );
});
