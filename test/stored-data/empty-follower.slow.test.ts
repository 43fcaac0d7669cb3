import { rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { checkFolders } from "./check-folders.ts";
import { dataFolderOf, sampleNames, unpackSample } from "./sample.ts";

for (const name of sampleNames()) {
  test(`${name}: a broker with an empty folder gets all state from the logs of the killed ones`, async () => {
    using sample = unpackSample(name);
    const [first] = sample.expected.brokers;
    rmSync(join(sample.folder, dataFolderOf(first?.nodeId ?? 0)), { recursive: true });
    await checkFolders(sample);
  });
}
