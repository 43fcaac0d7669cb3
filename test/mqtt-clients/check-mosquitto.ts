import { join } from "node:path";
import { CLIENT_FOLDER } from "../support/outside-clients/client-stage.ts";
import { survivalTest } from "./survive.ts";

/** Only the debug output reports acknowledgements. */
function translate(line: string): string[] {
  if (line.includes("received CONNACK (0)")) return ["connected"];
  if (line.includes("received SUBACK")) return ["subscribed"];
  if (/received PUB(ACK|COMP)/.test(line)) return ["acked"];
  return line.startsWith("read ") ? [line] : [];
}

/**
 * libmosquitto counts a repeated PUBLISH of QoS 2 against its Receive Maximum once more (`handle__publish` in 2.0.20).
 * With the default of 20, it ends when a broker repeats 11 messages, as the standard demands of any broker that lacks
 * their PUBREC.
 */
const VERSION_5 = ["-V", "5", "-D", "connect", "receive-maximum", "65535"];

survivalTest((stage, title, [role, port, version, qos, name, clientId]) => {
  const [program, ...own] =
    role === "publish" ? (["mosquitto_pub", "--stdin-line"] as const) : (["mosquitto_sub", "-F", "read %p"] as const);
  const session = ["--id", clientId, "--disable-clean-session", ...(version === "5" ? VERSION_5 : ["-V", "311"])];
  const flags = ["--host", "127.0.0.1", "--port", port, ...session, "--qos", qos, "--topic", name, "--debug", ...own];
  // Without stdbuf, the debug output stays in a buffer.
  return stage.start(title, ["stdbuf", "-oL", join(CLIENT_FOLDER, "bin", program), ...flags], { translate });
});
