/** The pages that watch and measure a running cluster. */
import { idOfDead, leaveUndecided, QUICK_CHECKS } from "../half-messages.ts";
import { devCluster, launch, openBroker } from "../machines.ts";
import { check, checkSoon, type Guide, given, interrupt, run, start } from "../steps.ts";

const prometheus = (path: string, filter: string): string =>
  `curl -fsS 'http://localhost:9090/api/v1/${path}' | jq -c '${filter}'`;

export const monitoring: Guide = {
  page: "docs/operate/monitoring.md",
  needs: ["prometheus", "curl"],
  steps: [
    given("short waits for a producer's decision", QUICK_CHECKS),
    openBroker("--http-listen broker-1.example:9601 --rocketmq-listen 127.0.0.1:8081"),
    run("npm root --global"),
    given(
      "a folder for Debian's Prometheus, which does not use the current one",
      "mkdir data && if [ -d /var/lib/prometheus ]; then mount --no-mtab --bind data /var/lib/prometheus; fi",
    ),
    start("prometheus --config.file", { prints: /Server is ready/ }),
    checkSoon(
      "Prometheus scrapes the broker",
      prometheus("targets", '[.data.activeTargets[] | select(.health == "up") | .labels.instance]'),
      /broker-1\.example:9601/,
    ),
    check("Prometheus has the alerts", prometheus("rules?type=alert", "[.data.groups[].rules[].name]"), /Quire/),
    interrupt("prometheus --config.file"),

    given(
      "a consumer",
      "quire topic create orders && echo first | quire produce orders",
      launch("the consumer", "QUIRE_CLIENT_ID=reader quire consume orders", /^first$/m),
    ),
    run("--sort rate", { prints: /reader/ }),
    run("quire connection list --topic orders", { prints: /reader/ }),
    given("its id", "id=$(quire connection list --topic orders | grep reader | cut -d ' ' -f 1)"),
    run("quire connection close", { replace: { "2-k3f9xa-17": "$id" } }),
    checkSoon("the client reconnects", 'quire connection list --topic orders | grep -v "^$id "', /reader/),
    interrupt("the consumer"),

    given("a producer that does not decide", leaveUndecided("order 17", "order 18")),
    checkSoon("its messages become dead", "quire half-message list orders --state dead", /(order 1[78][\s\S]*){2}/),
    run("quire half-message list", { prints: /\norders +0 +\S+ +2 / }),
    run("--state dead", { prints: /dead .*order 17/ }),
    run("quire half-message commit", { replace: { ID: `$(${idOfDead("order 17")})` } }),
    run("quire half-message discard", { replace: { ID: `$(${idOfDead("order 18")})` } }),
    check("only the committed message is in the topic", "quire consume orders --to-end 2>&-", /^first\norder 17\n$/),
  ],
  omissions: [{ marks: ["nano"], reason: "an editor; the file already names the machine of this test" }],
};

export const verification: Guide = {
  page: "docs/operate/verification.md",
  steps: [
    devCluster(),
    given("records", "quire topic create orders && seq 1000 | quire produce orders"),
    run("quire verify status", { prints: /^BROKER +LAST CYCLE ENDED +TOOK +READ +REPAIRED +DAMAGED +NEXT CYCLE$/m }),
    run("quire verify start"),
    check("each broker has ended a cycle", "quire verify status", /(\n\d +.*ago.* 0 +0 +in .*){3}/),
  ],
};

const AT_BROKER = { "HOST:PORT": "localhost:9701" };

export const performance: Guide = {
  page: "docs/operate/performance.md",
  steps: [
    devCluster(),
    run("quire bench end-to-end", { replace: AT_BROKER, prints: /^consumed +[1-9]/m }),
    run("quire bench latency", { replace: AT_BROKER, prints: /P99 MS[\s\S]*share of the intended rate/ }),
    check("the topics are deleted", "quire topic list --json", /^\[]$/m),
  ],
};
