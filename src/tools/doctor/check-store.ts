/** Checks the store of tiered topics with a probe, which has a folder of its own. */
import fs from "node:fs/promises";
import { join } from "node:path";
import { systemClock, systemRandom } from "../../base/system-ports.ts";
import { FolderStore } from "../../core/object-store/folder-store.ts";
import { locateBucket } from "../../core/object-store/locate-bucket.ts";
import type { Store } from "../../core/object-store/store.ts";
import { BROKER_USE, within } from "../../core/object-store/store-use.ts";
import { loadTierStore } from "../../node/open-tier-store.ts";
import type { Config } from "../../server/config/settings.ts";
import { type Finding, ok, problem, refusal, warning } from "./finding.ts";

const CONTENT = Buffer.from("A probe of quire doctor. It can be deleted.\n");
const RANGE = { from: 2, to: 7 } as const;
const FOLDER_MS_MAX = 30_000;
const MEANING =
  "Uploads wait, the disks fill, and history cannot be read. " +
  "The doctor uses its own variables and user, which may differ from the broker's.";

export async function checkStore(config: Config): Promise<Finding[]> {
  const { store } = config.tiering;
  if (store === "") return [];
  const probes = `probe-${systemRandom.uuid()}`;
  try {
    if (locateBucket(config.tiering, process.env, BROKER_USE) !== undefined)
      return await probeStore(
        await loadTierStore(config, { stopped: new AbortController().signal, holdsObjects: () => false }),
        probes,
      );
  } catch (thrown) {
    return [refusal("store", (thrown as Error).message)];
  }
  return await within(systemClock, FOLDER_MS_MAX, undefined, () => probeFolder(store, probes)).catch(
    ({ message }: Error) => [
      problem("store", `cannot use ${store}: ${message}`, {
        meaning: MEANING,
        remedy: "Check the folder of tiering.store and its file system.",
      }),
    ],
  );
}

/** Leaves no folder behind, because the broker could not write to one that root has created. */
async function probeFolder(root: string, probes: string): Promise<Finding[]> {
  const entries = await fs
    .readdir(root)
    .catch((thrown: NodeJS.ErrnoException) => (thrown.code === "ENOENT" ? undefined : Promise.reject(thrown)));
  const unused = warning("store", `${root} ${entries === undefined ? "does not exist" : "is empty"}`, {
    meaning: "Either nothing has been uploaded yet, or the folder is not mounted.",
    remedy: "Check that tiering.store is the same shared folder on all brokers.",
  });
  if (entries === undefined) return [unused];
  const findings = await probeStore(new FolderStore(root, BROKER_USE), probes);
  await fs.rm(join(root, probes), { recursive: true, force: true });
  return entries.length === 0 ? [...findings, unused] : findings;
}

export async function probeStore(store: Store, folder: string): Promise<Finding[]> {
  const { name } = store;
  try {
    const fault = await faultOf(store, folder);
    if (fault !== undefined)
      return [
        problem("store", `${name} ${fault}`, {
          meaning: "History may be unreadable, or stay after its retention.",
          remedy: "Remove any cache in front of the store, or use another store.",
        }),
      ];
  } catch (thrown) {
    return [refusal("store", (thrown as Error).message, MEANING)];
  }
  const findings = [ok("store", `${name} writes, reads, lists and deletes`)];
  if (store.keepsDeletedFiles)
    findings.push(
      warning("store", `${name} keeps deleted objects as versions`, {
        meaning: "Retention frees no space there, and deleted records stay readable.",
        remedy: "Unless the bucket has one, add a lifecycle rule that expires noncurrent versions and delete markers.",
      }),
    );
  if (store.ignoresRanges)
    findings.push(
      warning("store", `${name} sends a whole object when it is asked for a range`, {
        meaning: "Reads of history are very slow, and need much memory.",
        remedy: "Let the proxy at tiering.endpoint pass the header Range.",
      }),
    );
  return findings;
}

async function faultOf(store: Store, folder: string): Promise<string | undefined> {
  const key = `${folder}/probe`;
  await store.put(key, CONTENT);
  try {
    if (!(await store.get(key, RANGE))?.equals(CONTENT.subarray(RANGE.from, RANGE.to)))
      return "does not return the bytes that were just written";
    if (!(await store.list(folder)).some((file) => file.key === key))
      return "does not list an object that was just written";
  } finally {
    await store.delete(key);
  }
  return (await store.get(key)) === undefined ? undefined : "still returns an object that was just deleted";
}
