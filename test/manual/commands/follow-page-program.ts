/** Takes the steps of one page. follow-guides.ts starts this program as the first process of new namespaces. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { run } from "../../deploy/artefacts/tools.ts";
import { WAIT_MS_MAX } from "../../support/until.ts";
import { GUIDES } from "./guides.ts";
import { ADDRESSES } from "./machines.ts";
import { Reader } from "./reader.ts";
import { snippetsOf } from "./snippets.ts";
import { WrongOutput } from "./steps.ts";

/** Only ends a command that hangs. A step may wait for several conditions. */
const STEP_MS_MAX = 3 * WAIT_MS_MAX;

assert.equal(process.pid, 1, "this program changes mounts and addresses, so only follow-guides.ts may start it");
const [page = "", folder = ""] = process.argv.slice(2);
const guide = GUIDES.find((each) => each.page === page) ?? assert.fail(`there is no guide for ${page}`);
await isolate();
const reader = new Reader(snippetsOf(readFileSync(page, "utf8")), folder);
const hasPassed = await takeSteps();
const jobs = reader.noteJobs();
if (!hasPassed) console.log(jobs);
for (const { marks, reason, suite } of guide.omissions ?? [])
  console.log(`  - not run: ${marks.join("; ")} (${reason}${suite === undefined ? "" : `; see the suite ${suite}`})`);
process.exit(hasPassed ? 0 : 1);

/** Gives the hosts of the manual addresses on the loopback device, and makes the root file system read-only. */
async function isolate(): Promise<void> {
  const addresses = Object.values(ADDRESSES).map((address) => `address add ${address}/32 dev lo\n`);
  await run(["ip", "-batch", "-"], { input: `link set lo up\n${addresses.join("")}` });
  const hosts = Object.entries({ localhost: "127.0.0.1", ...ADDRESSES }).map(([name, ip]) => `${ip} ${name}\n`);
  // No name server listens there, so an unknown name fails at once.
  for (const [file, text] of Object.entries({ hosts: hosts.join(""), "resolv.conf": "nameserver 127.0.0.1\n" })) {
    writeFileSync(join(folder, file), text);
    await run(["mount", "--no-mtab", "--bind", join(folder, file), `/etc/${file}`]);
  }
  await run(["mount", "--no-mtab", "--bind", folder, folder]);
  await run(["mount", "--no-mtab", "--options", "remount,bind,ro", "/"]);
}

async function takeSteps(): Promise<boolean> {
  let hasPassed = true;
  for (const { title, take } of guide.steps) {
    const startMs = performance.now();
    const timeout = sleep(STEP_MS_MAX).then(() => Promise.reject(new Error("the step did not end")));
    try {
      await Promise.race([take(reader), timeout]);
      console.log(`  ✔ ${title} (${((performance.now() - startMs) / 1_000).toFixed(1)} s)`);
    } catch (thrown) {
      const { message, cause } = thrown as Error;
      console.log(`  ✖ ${title}\n${message}${cause instanceof Error ? `\n${cause.message}` : ""}`);
      if (!(thrown instanceof WrongOutput)) return false;
      hasPassed = false;
    }
  }
  return hasPassed;
}
