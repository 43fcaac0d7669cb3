import assert from "node:assert/strict";
import { FIRST, SECOND, secureCluster, startServices, stopServices, THIRD, UNTIL_COMPLETE } from "../machines.ts";
import type { Reader } from "../reader.ts";
import { check, checkSoon, type Guide, given, run, type Step } from "../steps.ts";

const EXAMPLE_FOLDER = { "/var/lib/quire/lost-records/7-21-5": "$lost" };
const READ_ORDERS = "quire consume orders --to-end 2>&-";

const on =
  (host: string, script: string): Step["take"] =>
  (reader) =>
    reader.run(script, { on: host });

/** Only the second broker keeps the record `lost`, and the other two continue without it. */
const loseRecord: readonly Step[] = [
  given(
    "a broker's folder is restored from a copy, while the only other broker with a record is away",
    // The third broker stops first, because it would otherwise notice that the copy is old.
    stopServices(THIRD, FIRST),
    on(FIRST, "cp -a var/lib/quire copy"),
    startServices(FIRST),
    "echo lost | quire produce orders",
    stopServices(SECOND, FIRST),
    on(FIRST, "rm -r var/lib/quire && mv copy var/lib/quire"),
    startServices(FIRST, THIRD),
  ),
  checkSoon("the others continue without the record", READ_ORDERS, /^first\n$/),
  given("a new record, and the broker returns", "echo second | quire produce orders", startServices(SECOND)),
  checkSoon("the status names the loss", "quire cluster status", /lost offsets 1 to 1 of orders\/0/),
  given("the reader works on that broker's machine", async (reader) => {
    const status = (await reader.attempt("quire cluster status --json")).output;
    const [, folder] = /of orders\/0.*?([^\s"]*\/lost-records\/[\d-]+)/s.exec(status) ?? assert.fail(status);
    const profile = reader.pathOf("quire-cluster/user-admin/profile.yaml");
    await reader.run(`lost=${folder}; export QUIRE_PROFILE=${profile}`, { on: SECOND });
  }),
];

/** Runs the command at the end of the recovery report. */
async function confirmRecovery(reader: Reader): Promise<void> {
  const report = await reader.run(reader.typed("doctor recover", { on: FIRST }), { on: FIRST });
  const [command] = /quire doctor recover .*--confirm.*/.exec(report) ?? assert.fail(report);
  await reader.run(command, { on: FIRST });
}

export const disasters: Guide = {
  page: "docs/operate/disasters.md",
  steps: [
    secureCluster("--kafka"),
    given("a record", "quire topic create orders && echo first | quire produce orders"),
    run("quire doctor --config", { on: FIRST, prints: /running/ }),
    ...loseRecord,
    run("quire doctor lost-records", { on: SECOND, replace: EXAMPLE_FOLDER, prints: /1 record of orders\/0/ }),
    run("--file lost.jsonl", { on: SECOND }),
    check("the record is back, at a new offset", READ_ORDERS, /^first\nsecond\nlost\n$/),
    run("sudo rm -r", { on: SECOND, replace: EXAMPLE_FOLDER }),
    checkSoon("the problem ends", "quire cluster status && echo answered", /^(?![\s\S]*of orders\/0)[\s\S]*answered/),

    given("two brokers are lost, and the survivor is stopped", UNTIL_COMPLETE, stopServices(THIRD, SECOND, FIRST)),
    given("the machines have empty folders", ...[SECOND, THIRD].map((host) => on(host, "rm -r var/lib/quire"))),
    given("a folder for the survey", on(FIRST, "mkdir tmp")),
    check("the doctor names the remedy", "quire doctor --config etc/quire/quire.yaml", /recover --lost 2,3/, {
      on: FIRST,
      exitCode: 1,
    }),
    run("quire doctor survey", { on: FIRST }),
    check("only its owner can read the survey", "stat -c %a tmp/broker-1.survey", /^600$/m, { on: FIRST }),
    run("quire doctor recover", {
      on: FIRST,
      prints:
        /PARTITION +FROM BROKER +CERTAINLY KEPT +CERTAINLY LOST +POSSIBLY LOST\n(.*\n)*orders\/0 +1 +offsets 0 to 2/,
    }),
    given("the recovery is confirmed, and the survivor starts", confirmRecovery, startServices(FIRST)),
    checkSoon("the survivor alone serves the records", READ_ORDERS, /^first\nsecond\nlost\n$/),
    given("the other brokers start", startServices(SECOND, THIRD), UNTIL_COMPLETE),
    run("quire group reset", { replace: { GROUP: "billing", "TOPIC:PARTITION": "orders:0" } }),
    check("the group is at the end", "quire group describe billing --kafka", /orders +0 +3 /),
  ],
};
