import assert from "node:assert/strict";
import { text } from "quiremq";
import type { Program } from "../support/outside-clients/program.ts";
import { startJava } from "../support/outside-clients/start-java.ts";
import { sourceOf } from "./installations.ts";
import { startTools } from "./java.ts";
import { type Progress, stageTest } from "./stage.ts";

const GROUPS = ["implicit", "explicit"];
const SHARE_GROUPS = "consumer.group.ShareGroupCommand";
const CONFIGS = "ConfigCommand";

const confirmations = (ledger: Program, group: string): Progress => ({
  name: group,
  topic: "jobs",
  hasPassed(ends) {
    const confirmed = ledger.events(`${group} confirmed`);
    return [...ends].every(([wanted, end]) =>
      confirmed.some(([partition, offset = -1]) => partition === wanted && offset >= end),
    );
  },
});

/**
 * Delivery counts order the deliveries of a record. The lines do not, because a member may print a record long after it
 * has lost the lock.
 */
function checkLedger(ledger: Program, group: string, stored: ReadonlySet<string>): string {
  const [got, confirmed] = [ledger.events(`${group} got`), ledger.events(`${group} confirmed`)];
  assert.deepEqual(
    new Set(got.map(([partition, offset, , value]) => `${partition} ${offset} ${value}`)),
    stored,
    `${group} gets exactly the stored records`,
  );
  const lastDelivery = new Map(confirmed.map(([, , delivery, value]) => [value, delivery]));
  assert.equal(lastDelivery.size, confirmed.length, `${group} has no record confirmed twice`);
  const repeated = got.filter(([, , delivery = 0, value]) => delivery > (lastDelivery.get(value) ?? delivery));
  assert.deepEqual(repeated, [], `${group} gets no confirmed record again`);
  return `${group}: ${stored.size} records, ${got.length} deliveries, ${confirmed.length} confirmed`;
}

stageTest(
  "share consumers lose no record and get no confirmed one again while brokers are killed, and the tools manage their groups",
  async (stage) => {
    await stage.createTopics("jobs");
    const tool = startTools(stage);
    const configs =
      "share.auto.offset.reset=earliest,share.record.lock.duration.ms=5000,share.delivery.count.limit=1000";
    for (const group of GROUPS) await tool(CONFIGS, `--alter --group ${group} --add-config ${configs}`);
    const jobs = stage.quire.topic("jobs", { serializer: text });
    const sent: Promise<unknown>[] = [];
    const send = (): void =>
      void sent.push(
        jobs.send(String(sent.length), { key: String(sent.length), ...(sent.length % 7 === 0 && { delayMs: 300 }) }),
      );
    const ledger = startJava(stage, "ledger", [sourceOf("java/ShareLedger.java"), stage.brokers, "jobs"]);
    // Records must be in flight at the moment of each kill.
    const feeder = setInterval(send, 25);
    await stage
      .killEachBroker(GROUPS.map((group) => confirmations(ledger, group)))
      .finally(() => clearInterval(feeder));
    await Promise.all(sent);
    for (const group of GROUPS) {
      await stage.until(`${group} has finished all records`, async () => {
        const { totals } = await jobs.queue(group).describe();
        return totals.done + totals.deadLettered === sent.length;
      });
    }
    await stage.until("the tool shows both members", async () =>
      /Stable\s+2/.test(await tool(SHARE_GROUPS, "--describe --group explicit --state")),
    );
    await ledger.finish();

    assert.notDeepEqual(ledger.events("explicit renews"), [], "some locks were renewed");
    const stored = await stage.read("jobs");
    for (const group of GROUPS)
      console.log(
        checkLedger(
          ledger,
          group,
          new Set(stored.map(({ partition, offset, value }) => `${partition} ${offset} ${value}`)),
        ),
      );
    const rejected = stored.map(({ value }) => value).filter((value) => value.endsWith("2"));
    assert.deepEqual(new Set((await stage.read("jobs.explicit.dead")).map(({ value }) => value)), new Set(rejected));

    const end = stored.filter(({ partition }) => partition === 0).length;
    assert.match(await tool(CONFIGS, "--describe --group explicit"), /share.record.lock.duration.ms=5000/);
    assert.match(await tool(SHARE_GROUPS, "--describe --group explicit"), new RegExp(`jobs +0 +${end} +0`));
    await tool(SHARE_GROUPS, "--reset-offsets --group explicit --topic jobs --to-earliest --execute");
    assert.match(await tool(SHARE_GROUPS, "--describe --group explicit"), new RegExp(`jobs +0 +0 +${end}`));
    await tool(SHARE_GROUPS, "--delete --group implicit");
    await stage.until(
      "the list has only the other group",
      async () => (await tool(SHARE_GROUPS, "--list")) === "explicit",
    );
    assert.match(await tool(SHARE_GROUPS, "--delete-offsets --group explicit --topic jobs"), /jobs +Successful/);
  },
);
