/** The pages that install and upgrade a cluster. */
import { cpSync } from "node:fs";
import { LAST_RELEASE, releasedVersion } from "../../../support/released-version.ts";
import {
  FIRST,
  fitSettings,
  HOSTS,
  launch,
  SERVING,
  startServices,
  stopServices,
  UNTIL_COMPLETE,
} from "../machines.ts";
import { check, type Guide, given, interrupt, run, type Step } from "../steps.ts";

/** The group `quire` exists only after `useradd`. */
const WITHOUT_GROUP = { "-g quire ": "" };

const installOn = (on: string, at: number): Step[] => [
  given(`the folder of ${on} is on its machine`, async (reader) => {
    const folder = reader.pathOf(`quire-cluster/broker-${at + 1}`);
    cpSync(folder, reader.pathOf("quire-broker", { on }), { recursive: true });
    await reader.run("mkdir -p etc/systemd/system", { on });
  }),
  run("sudo install -D", { on, replace: WITHOUT_GROUP }),
  run("quire.service /etc/systemd/system/", { on }),
  given("the service starts", async (reader) => fitSettings(reader, on), startServices(on)),
  run("rm -r quire-broker", { on }),
];

const timedRecord = (value: string, ageDays: number): string =>
  `jq -nc '{key: null, value: "${value}", timestamp: (now - ${ageDays} * 86400 | todate)}'`;

export const install: Guide = {
  page: "docs/operate/install.md",
  steps: [
    run("quire init"),
    check("the folders exist", "ls quire-cluster", /^authority\nbroker-1\nbroker-2\nbroker-3\nuser-admin\n$/),
    ...HOSTS.flatMap(installOn),
    run("export QUIRE_PROFILE"),
    run("quire cluster status --wait", { prints: /(broker-\d\.example:9701.*\n.*){3}/ }),
    check("the reader is the administrator", "quire whoami", /admin/),
    check("the broker writes an audit log", "cat var/log/quire/audit.log", /"user":"admin"/, { on: FIRST }),
    given(
      "a topic with an old and a new record",
      "quire topic create orders --retention-time 0",
      `${timedRecord("old", 31)} | quire produce orders --records`,
      `${timedRecord("new", 29)} | quire produce orders --records`,
    ),
    given("a broker restarts", stopServices(FIRST), startServices(FIRST)),
    run("quire cluster status --wait"),
    check("all replicas have caught up", "quire cluster status --check", /^$/),
    run("quire topic update orders", { prints: /partitions +1 +12/ }),
    run("quire topic trim orders"),
    check("only the old record is deleted", "quire consume orders --to-end 2>&-", /^new\n$/),
  ],
  omissions: [
    {
      marks: ["useradd", "systemctl enable", "systemctl restart"],
      reason: "changes the machine; the brokers are started directly",
      suite: "packages",
    },
  ],
};

export const deployment: Guide = {
  page: "docs/operate/deployment.md",
  steps: [
    run("quire certs init"),
    run("quire certs issue --user admin"),
    run("for n in 1 2 3"),
    run("quire certs issue --broker 4"),
    check("each broker has its certificate", "quire certs list", /(quire-\d\.quire-headless[\s\S]*){4}/),
    given(
      "a folder of quire init on a machine with the Debian package",
      `quire init ${HOSTS.join(" ")} --folder debian && cp -r debian/broker-1 quire-broker && mkdir -p etc/quire`,
    ),
    run("sudo install -m 640", { replace: WITHOUT_GROUP }),
    check("the files are installed", "ls etc/quire", /^broker\.crt\nbroker\.key\nca\.crt\nquire\.yaml\n$/),
  ],
  omissions: [
    { marks: ["npm run deb", "apt install", "systemctl enable"], reason: "changes the machine", suite: "packages" },
    {
      marks: ["docker build", "docker run", "docker exec", "up --build", "exec broker-1"],
      reason: "needs a container engine",
      suite: "packages",
    },
    {
      marks: [
        "kubectl create namespace",
        "create secret generic",
        "helm install",
        "rollout status",
        "replicas=4",
        "replicas=3",
      ],
      reason: "needs Kubernetes",
      suite: "packages",
    },
    { marks: ["settings: { processes: auto }"], reason: "needs Helm; the chart is only rendered", suite: "packages" },
  ],
};

function formerProgram(): string {
  const release = releasedVersion(LAST_RELEASE);
  if (typeof release === "string") throw new Error(release);
  return `node '${release.program}'`;
}

export const upgrades: Guide = {
  page: "docs/operate/upgrades.md",
  prepare() {
    const release = releasedVersion(LAST_RELEASE);
    return typeof release === "string" && release;
  },
  steps: [
    given(
      "a broker of the last release with a record",
      (reader) => launch("the former release", `${formerProgram()} server --http-listen off`, SERVING)(reader),
      UNTIL_COMPLETE,
      "quire topic create orders && echo order-1 | quire produce orders",
    ),
    interrupt("the former release"),
    given("the broker restarts with the new release", launch("the new release", "quire server", SERVING)),
    run("quire cluster status --wait"),
    run("quire cluster status"),
    run("quire cluster upgrade", { prints: /feature level/i }),
    check("no upgrade is left", "quire cluster status", /^(?![\s\S]*quire cluster upgrade)/),
    check("the record is kept", "quire consume orders --to-end", /^order-1$/m),
  ],
  omissions: [
    { marks: ["npm install --global"], reason: "needs a registry", suite: "packages" },
    { marks: ["systemctl restart"], reason: "changes the machine; the broker is started directly", suite: "packages" },
  ],
};
