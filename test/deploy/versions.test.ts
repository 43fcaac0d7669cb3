import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { parse } from "yaml";

const read = (file: string) => parse(readFileSync(file, "utf8"));

test("the chart and the Compose file name the version of the package", () => {
  const { version } = read("package.json");
  const chart = read("deploy/helm/quire/Chart.yaml");
  assert.deepEqual(
    [chart.version, chart.appVersion, read("deploy/compose/compose.yaml")["x-broker"].image],
    [version, version, `quire:${version}`],
  );
});
