import { pbkdf2Sync } from "node:crypto";
import { DEV_IS_READY, FIRST, launch, PASSWORD, secureBroker, write } from "../machines.ts";
import { check, checkSoon, type Guide, given, interrupt, run, start, watch } from "../steps.ts";

const SALT = Buffer.alloc(12, 7);
/** The password `abc`, as `mosquitto_passwd` stores it. */
const HASH = `$7$101$${SALT.toString("base64")}$${pbkdf2Sync("abc", SALT, 101, 64, "sha512").toString("base64")}`;

/** Returns a script that publishes at the secure broker. A refusal shows in its output. */
const publish = (user: string, topic: string, password = PASSWORD): string =>
  `mosquitto_pub -V 5 -h ${FIRST} -p 1883 --cafile ca.crt -u ${user} -P '${password}' -i ${user} -q 1 -d ` +
  `-t '${topic}' -m 1`;
const ACCEPTED = /PUBACK \(Mid: 1, RC:(0|16)\)/;
const DENIED = /PUBACK \(Mid: 1, RC:135\)/;

const createUser = (words: string): string => `echo '${PASSWORD}' | quire user create ${words}`;

export const mqtt: Guide = {
  page: "docs/move-in/mqtt.md",
  needs: ["mosquitto_pub", "mosquitto_sub"],
  steps: [
    start("quire dev --mqtt", { prints: DEV_IS_READY }),
    run("mosquitto_sub -p 1883"),
    run("mosquitto_pub -p 1884"),
    run("mosquitto_sub -p 1885", { prints: /^21\.5$/m }),
    watch("quire consume mqtt", { prints: /^21\.5$/m }),
    run("quire topic create sensors"),
    run("quire mqtt map 'sensors/#'"),
    run("quire mqtt mappings", { prints: /sensors\/7\/heat.*partition \d.* sensors|sensors.*partition \d/ }),
    given(
      "a retained message, a device and a shared subscription",
      "mosquitto_pub -t sensors/7/heat -q 1 -r -m 22.5",
      "mosquitto_sub -t '$share/billing/sensors/#' -q 1 -c -i biller -E",
      launch("the device", "stdbuf -oL mosquitto_sub -d -t commands/7 -i sensor-7 --will-topic gone/7", /SUBACK/),
    ),
    check("the mapping applies", "quire consume sensors --to-end", /^22\.5$/m),
    run("quire mqtt status", { prints: /retained/i }),
    run("quire mqtt clients", { prints: /display/ }),
    run("quire mqtt client sensor-7", { prints: /^(?=[\s\S]*commands\/7)[\s\S]*gone\/7/ }),
    run("quire mqtt groups", { prints: /billing/ }),
    run("quire mqtt retained", { prints: /sensors\/7\/heat/ }),
    interrupt("the device"),
    interrupt("quire dev --mqtt"),

    start("QUIRE_MQTT_EXCHANGE", { prints: DEV_IS_READY }),
    given(
      "a bound queue, and a message of a device",
      "quire amqp queue create heat",
      "quire amqp binding create amq.topic heat --key 'sensors.*.heat'",
      "mosquitto_pub -t sensors/7/heat -q 1 -m 23.5",
    ),
    checkSoon("the message reaches the queue", "quire consume heat --to-end", /^23\.5$/m),
    interrupt("QUIRE_MQTT_EXCHANGE"),

    secureBroker(FIRST, "--mqtt --amqp"),
    given("users", ...["s-1 --role sensors", "site"].map(createUser)),
    run("role:sensors write --mqtt"),
    run("billing read --mqtt", { prints: /billing/ }),
    check("a sensor may publish under its name", publish("s-1", "sensors/s-1/heat"), ACCEPTED),
    check("a sensor may not publish under another name", publish("s-1", "sensors/s-2/heat"), DENIED),
    run("role:sensors write --exchange", { prints: /amq\.topic/ }),
    run("lighting write --exchange", { prints: /amq\.topic/ }),
    run("site all --mqtt"),
    check("# does not cover $SYS", publish("site", "$SYS/broker/connection/site/state"), DENIED),
    run("site write --mqtt"),
    check("the bridge may publish its state", publish("site", "$SYS/broker/connection/site/state"), ACCEPTED),
    given(
      "Mosquitto's files",
      write("etc/mosquitto/passwd", `lamp:${HASH}\n`),
      write("etc/mosquitto/acl", "user lamp\ntopic write lamps/#\n"),
    ),
    run("/etc/mosquitto/acl --dry-run", { prints: /^user +1 [\s\S]*Not carried over/m }),
    check("the dry run creates no user", "quire user list", /^(?![\s\S]*lamp)/),
    run("quire mqtt import --passwords /etc/mosquitto/passwd --acl /etc/mosquitto/acl"),
    check("the device keeps its short password and its rights", publish("lamp", "lamps/7", "abc"), ACCEPTED),
  ],
};
