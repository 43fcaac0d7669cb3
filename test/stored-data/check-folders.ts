import assert from "node:assert/strict";
import { checkKinds } from "./kinds/all-kinds.ts";
import { OpenedCluster } from "./opened-cluster.ts";
import type { Sample } from "./sample.ts";
import { turnBackTime } from "./turn-back-time.ts";
import { checkVisibleState } from "./visible-state.ts";

const LOSS = /damaged|may be missing|is lost|back in time|replica stopped/;

/** Starts today's brokers on the data folders of a sample, and checks the state of the first broker. */
export async function checkFolders({ folder, expected }: Sample): Promise<void> {
  using _time = turnBackTime(expected.endedMs);
  await using cluster = await OpenedCluster.open({ folder, brokers: expected.brokers });
  await cluster.leadByFirst();
  await checkVisibleState(cluster.quire, expected.visible);
  await checkKinds(cluster.site({ isRestored: false }), expected.notes);

  const { admin } = cluster.quire;
  const verified = await admin.waitForVerification(await admin.startVerification());
  assert.deepEqual(
    verified.map(({ verification }) => [verification?.last?.repairedFiles, verification?.damagedFiles]),
    expected.brokers.map(() => [0, 0]),
  );
  // A broker that misreads its folder gets the data from the others, and only its log tells.
  const complaints = cluster.log.filter(({ msg }) => LOSS.test(msg));
  assert.deepEqual(complaints, []);
}
