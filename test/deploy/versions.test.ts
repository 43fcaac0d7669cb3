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

test("all places name the same version of Node", () => {
  const text = (file: string) => readFileSync(file, "utf8");
  const major = text(".node-version").trim();
  assert.equal(read("package.json").engines.node, `>=${major}`);
  assert.ok(text("deploy/debian/control").includes(`nodejs (>= ${major}),`));
  assert.ok(text("src/base/require-node.ts").includes(`Node ${major} or later`));
  assert.match(text("Dockerfile"), new RegExp(`/node:${major}-`));
  assert.match(text("docs/reference/deployment.md"), new RegExp(`\`node:${major}-`));
});
