/** The options that the commands for AMQP share. */
import { QuireError } from "../../../../base/errors.ts";
import { hasInexactNumber } from "../../../../base/has-inexact-number.ts";
import { printMessage } from "../../../../cli/output/print.ts";

export const vhostOption = {
  vhost: { type: "string", requiresArg: true, default: "/", describe: "Virtual host" },
} as const;

export const anyVhostOption = {
  vhost: { type: "string", requiresArg: true, describe: "Only this virtual host" },
} as const;

export const nameArgument = (thing: string) =>
  ({ name: { type: "string", demandOption: true, describe: `Name of the ${thing}` } }) as const;

export const pairsOption = (describe: string) =>
  ({
    type: "string",
    array: true,
    nargs: 1,
    describe: `${describe}, as NAME=VALUE; can be given several times. A value that is valid JSON is read as JSON`,
  }) as const;

/** These take a text, even if it looks like a number. */
const TEXT_VALUES = /^(x-)?(dead-letter-exchange|dead-letter-routing-key|alternate-exchange|quire-topic)$/;

/** @throws QuireError INVALID_FIELD */
export function parsePairs(flag: string, pairs: readonly string[] = []): Record<string, unknown> {
  const values = new Map<string, unknown>();
  for (const pair of pairs) {
    const [, name, value = ""] = /^([^=]+)=(.*)$/s.exec(pair) ?? [];
    if (name === undefined || values.has(name))
      throw new QuireError("INVALID_FIELD", `--${flag} ${pair}: use NAME=VALUE, once for a name`);
    values.set(name, TEXT_VALUES.test(name) ? value : jsonOrText(value));
    // Not refused, because scripts may pass a huge limit for which the last digits do not matter.
    if (hasInexactNumber(values.get(name)))
      printMessage(`Warning: --${flag} ${name} has a number beyond ${Number.MAX_SAFE_INTEGER}, which is rounded.`);
  }
  return Object.fromEntries(values);
}

function jsonOrText(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return text;
  }
}

export const limitOption = (things: string) =>
  ({ type: "string", requiresArg: true, describe: `Maximum number of ${things}, or none` }) as const;

/** Returns -1 for `none`. @throws QuireError INVALID_FIELD */
export function parseLimit(option: string, given: string | undefined): number | undefined {
  if (given === undefined) return undefined;
  if (given === "none") return -1;
  if (/^\d{1,15}$/.test(given)) return Number(given);
  throw new QuireError("INVALID_FIELD", `--${option} takes a whole number, or none`);
}
