import { address, type Setting } from "./kinds.js";
import { type ListenerRow, listeners, type ProtocolName } from "./listeners.js";

type AddressSettings = Readonly<Record<`${ProtocolName}.${"listen" | "advertise"}`, Setting<string>>>;

/** Adds `NAME.listen` and `NAME.advertise` to the listeners' own settings. The settings of one listener stay together, because help texts keep this order. */
export function listenerSettings<const Own extends object>(own: Own): AddressSettings & Own {
  const sections = listeners.flatMap((row) => [
    ...Object.entries(addressSettings(row)),
    ...Object.entries(own).filter(([name]) => name.startsWith(`${row.name}.`)),
  ]);
  return { ...(Object.fromEntries(sections) as AddressSettings), ...own };
}

const addressSettings = ({ name, title }: ListenerRow): Record<string, Setting<string>> => ({
  [`${name}.listen`]: address({ default: "off", portMin: 0, canBeOff: true, doc: `Address on which this broker listens for ${title} clients. off: disabled.` }),
  [`${name}.advertise`]: address({
    default: "",
    portMin: 1,
    optional: true,
    doc: `Address at which ${title} clients reach this broker. Defaults to \`${name}.listen\`, with the host of \`advertise\` in place of 0.0.0.0.`,
  }),
});
