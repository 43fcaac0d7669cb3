import { address, type Setting } from "../../base/settings/kinds.ts";
import { securitySettingsOf } from "../../base/settings/listener-security.ts";
import {
  type NamedListener,
  namedListeners,
  type ProtocolSettings,
  type SettingsByName,
} from "../../base/settings/protocol-settings.ts";

/**
 * Returns the settings of the protocols by their full names. Those of each protocol begin with the addresses of its
 * listeners.
 */
export const listenerSettings = (protocols: readonly ProtocolSettings[]): SettingsByName =>
  Object.fromEntries(
    protocols.flatMap((row) =>
      [
        ...namedListeners(row).flatMap((listener) =>
          Object.entries({
            ...addressSettings(listener),
            ...(listener.repeats && securitySettingsOf(listener.name, row.name)),
          }),
        ),
        ...Object.entries(row.settings),
      ].map(([key, setting]) => [`${row.name}.${key}`, setting]),
    ),
  );

const addressSettings = ({ title, keys, settingNames }: NamedListener): Record<string, Setting<string>> => ({
  [keys.listen]: address({
    default: "off",
    portMin: 0,
    canBeOff: true,
    doc: `Address on which this broker listens for ${title} clients. off: disabled.`,
  }),
  [keys.advertise]: address({
    default: "",
    portMin: 1,
    optional: true,
    doc:
      `Address at which ${title} clients reach this broker. ` +
      `Defaults to \`${settingNames.listen}\`, with the host of \`advertise\` in place of 0.0.0.0.`,
  }),
});
