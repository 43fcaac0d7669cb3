import assert from "node:assert/strict";
import { appendFileSync, readFileSync } from "node:fs";
import { FIRST, PASSWORD, quireWith, secureBroker, startServices, stopServices, UNTIL_COMPLETE } from "../machines.ts";
import { check, type Guide, given, run, save } from "../steps.ts";

const withToken = quireWith("QUIRE_TOKEN=$token");
const withPassword = (password: string): string => quireWith(`QUIRE_USER=billing QUIRE_PASSWORD='${password}'`);

const DEVICE_FILES = "--cafile ca.crt --cert sensors/device-s-17/*.crt --key sensors/device-s-17/*.key";
const publish = (login: string, topic: string): string =>
  `mosquitto_pub -V 5 -h ${FIRST} -p 1883 ${login} -q 1 -d -t '${topic}' -m 1`;
const AS_SENSOR = `--cafile ca.crt -u s-1 -P '${PASSWORD}'`;
const ACCEPTED = /PUBACK \(Mid: 1, RC:(0|16)\)/;
const DENIED = /PUBACK \(Mid: 1, RC:135\)/;

export const security: Guide = {
  page: "docs/operate/security.md",
  needs: ["mosquitto_pub"],
  steps: [
    secureBroker(FIRST, "--mqtt --rocketmq"),
    given("two topics", "quire topic create orders && quire topic create invoices && seq 1 | quire produce orders"),
    run("quire user create billing"),
    run("billing read --topic orders"),
    run("billing write --topic invoices"),
    run("quire token create --user billing", { prints: /^quire_\S+$/m }),
    given("the program has a token", "token=$(quire token create --user billing 2>&- | grep -o 'quire_\\S*')"),
    check("the program may read orders", `${withToken} consume orders --group billing --count 1`, /^1$/m),
    check("the program may write invoices", `seq 1 | ${withToken} produce invoices`, /1 record/),
    check("the program may not delete a topic", `${withToken} topic delete orders`, /billing/, { exitCode: 6 }),
    save('"event":"denied"', "example.json"),
    {
      title: "the audit log has a line with the fields of the example",
      async take(reader) {
        const example = JSON.parse(readFileSync(reader.pathOf("example.json"), "utf8"));
        const line = JSON.parse(await reader.run("grep DeleteTopic var/log/quire/audit.log", { on: FIRST }));
        assert.deepEqual(line, { ...line, ...example, time: line.time, address: line.address });
      },
    },

    given("a password", `echo '${PASSWORD}' | quire user update billing --new-password`),
    run("--keep-old-password", { input: "the second password" }),
    check("the old password works", `${withPassword(PASSWORD)} whoami`, /billing/),
    check("the new password works", `${withPassword("the second password")} whoami`, /billing/),
    check("the token still works", `${withToken} whoami`, /billing/),
    run("--access-key", { prints: /access key[\s\S]*secret/i }),
    run("role:oidc:payments", { prints: /oidc:payments/ }),

    given("a sensor", `echo '${PASSWORD}' | quire user create s-1 --role sensors`),
    run("role:sensors write"),
    run("role:sensors read", { prints: /commands\/%u\/#/ }),
    run("billing read --mqtt", { prints: /sensors\/#/ }),
    check("the sensor may publish under its name", publish(AS_SENSOR, "sensors/s-1/heat"), ACCEPTED),
    check("the sensor may not publish under another name", publish(AS_SENSOR, "sensors/s-2/heat"), DENIED),

    run("quire certs init --folder sensors"),
    run("quire certs issue --device"),
    run("role:device:sensors write"),
    save("proxy:", "proxy.yaml"),
    given(
      "the broker restarts with the fleet's authority and the list of balancers",
      stopServices(FIRST),
      async (reader) => {
        const settings = reader.pathOf("etc/quire/quire.yaml", { on: FIRST });
        appendFileSync(settings, readFileSync(reader.pathOf("proxy.yaml")));
        const authority = reader.pathOf("sensors/authority/ca.crt");
        await reader.run(`export QUIRE_TLS_DEVICE_CA_FILES='sensors=${authority}'`, { on: FIRST });
      },
      startServices(FIRST),
      UNTIL_COMPLETE,
    ),
    check("the balancers are set", "quire config --config etc/quire/quire.yaml", /proxy\.addresses.*10\.0\.1\.0\/28/, {
      on: FIRST,
    }),
    check("the device may publish under its name", publish(DEVICE_FILES, "sensors/s-17/heat"), ACCEPTED),
    run("quire rule deny device:sensors:s-17"),
    check("the device is locked out", publish(DEVICE_FILES, "sensors/s-17/heat"), /Connection error/, {
      exitCode: 134,
    }),

    run("--user importer"),
    run("--connections 200"),
    check("the quotas are stored", "quire quota list", /^(?=[\s\S]*importer.*10 MiB)[\s\S]*\*.* 200/),
  ],
};
