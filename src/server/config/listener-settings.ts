import { address, type Setting } from "../../base/settings/kinds.js";
import type { ListenerRow, ProtocolSettings, SettingsByName } from "../../base/settings/protocol-settings.js";

/**
 * Returns the settings of the protocols by their full names. Those of each protocol begin with `NAME.listen` and
 * `NAME.advertise`.
 */
export const listenerSettings = (protocols: readonly ProtocolSettings[]): SettingsByName =>
  Object.fromEntries(
    protocols.flatMap((row) =>
      Object.entries({ ...addressSettings(row), ...row.settings }).map(([key, setting]) => [
        `${row.name}.${key}`,
        setting,
      ]),
    ),
  );

const addressSettings = ({ name, title }: ListenerRow): Record<string, Setting<string>> => ({
  listen: address({
    default: "off",
    portMin: 0,
    canBeOff: true,
    doc: `Address on which this broker listens for ${title} clients. off: disabled.`,
  }),
  advertise: address({
    default: "",
    portMin: 1,
    optional: true,
    doc:
      `Address at which ${title} clients reach this broker. ` +
      `Defaults to \`${name}.listen\`, with the host of \`advertise\` in place of 0.0.0.0.`,
  }),
});
