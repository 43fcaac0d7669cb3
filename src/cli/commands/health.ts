import { machineBrokers } from "../../server/config/machine-brokers.ts";
import { command } from "../command-line/command.ts";
import { brokerSettingOptions, resolveBrokerSettings, settingsFileOption } from "../options/broker-settings.ts";
import { print } from "../output/print.ts";
import { askProbe } from "../status/ask-probe.ts";

const PROBES = { live: "/livez", ready: "/readyz", complete: "/completez" } as const;
/** The settings are accepted because the broker may have got its own as flags. `quire server --help` lists them. */
const hiddenSettings = Object.fromEntries(
  Object.entries(brokerSettingOptions).map(([name, option]) => [name, { ...option, hidden: true }]),
);

export const healthCommand = command({
  usage: "health",
  summary: "Check the broker on this machine; takes the settings of quire server, and needs no login",
  options: {
    ...hiddenSettings,
    check: {
      choices: ["live", "ready", "complete"],
      requiresArg: true,
      default: "ready",
      describe:
        "live: the broker responds. ready: it serves clients. " +
        "complete: its replicas have also caught up since its start",
    },
    ...settingsFileOption,
  },
  examples: [
    ["$0 health", "as the health check of a container; exit code 3 if the broker is not ready"],
    [
      "$0 health --check complete --config /etc/quire/quire.yaml",
      "after a restart, before the next broker is restarted",
    ],
  ],
  async run(args) {
    const { config } = await resolveBrokerSettings(args, process.env);
    for (const broker of args.only === undefined ? machineBrokers(config) : [config])
      await askProbe(broker, PROBES[args.check as keyof typeof PROBES]);
    print("ok");
  },
});
