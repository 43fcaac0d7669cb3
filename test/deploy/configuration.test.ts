import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { parse } from "yaml";
import { alertRules } from "./alert-scenario.ts";
import { complaintsAbout, complaintsOf, withoutPrometheus } from "./promtool.ts";

test("Prometheus accepts the configuration and the alert rules", { skip: withoutPrometheus }, () => {
  assert.equal(complaintsOf(["check", "config"], "deploy/prometheus.yml"), "");
});

test("Prometheus accepts the alternatives in the comments of the configuration", { skip: withoutPrometheus }, () => {
  const lines = readFileSync("deploy/prometheus.yml", "utf8").split("\n");
  const alternatives = lines.map((line) =>
    line.replace(/^( *)# (?=(alerting|scheme|tls_config|authorization|file_sd_configs|dns_sd_configs| {2,}).*)/, "$1"),
  );
  assert.notDeepEqual(alternatives, lines);
  assert.equal(complaintsAbout(["check", "config", "--syntax-only"], alternatives.join("\n")), "");
});

test("Prometheus watches the brokers of quire.yaml", () => {
  const { scrape_configs: jobs } = parse(readFileSync("deploy/prometheus.yml", "utf8")) as {
    scrape_configs: { static_configs: { targets: string[] }[] }[];
  };
  const { peers } = parse(readFileSync("deploy/quire.yaml", "utf8")) as { peers: string[] };
  assert.deepEqual(
    jobs.flatMap((job) => job.static_configs.flatMap(({ targets }) => targets)),
    peers.map((peer) => peer.replace(/^\d+@(.+):\d+$/, "$1:9601")),
  );
});

test("every alert has a severity, a cause, an effect and a first step", () => {
  for (const { alert, labels, annotations } of alertRules) {
    assert.match(labels["severity"] ?? "", /^(critical|warning)$/, alert);
    assert.deepEqual(Object.keys(annotations), ["summary", "cause", "effect", "first_step"], alert);
  }
});
