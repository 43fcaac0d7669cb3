import { test } from "node:test";
import { checkFolders } from "./check-folders.ts";
import { sampleNames, unpackSample } from "./sample.ts";

for (const name of sampleNames()) {
  test(`${name}: the brokers open their folders, and all state is there and works`, async () => {
    using sample = unpackSample(name);
    await checkFolders(sample);
  });
}
