/** The options `--NAME` and `--NAME-port-base` with which `quire dev` and `quire init` turn a listener on. */
import type { Options } from "yargs";
import type { NamedListener } from "../../base/settings/protocol-settings.ts";
import { allListeners } from "../../node/settings.ts";
import { clientsOf } from "../../server/config/listeners.ts";
import { checkPortBase } from "../../tools/local-cluster/port-base.ts";

export interface ChosenListener extends NamedListener {
  readonly portBase: number;
}

interface PortTexts {
  /** Ends "Also serve Kafka's clients, ". */
  usual(port: number): string;
  /** Precedes " for Kafka's clients". */
  readonly other: string;
}

export function listenerOptions({ usual, other }: PortTexts): Readonly<Record<string, Options>> {
  const options = allListeners.flatMap((row): [string, Options][] => [
    [
      row.option,
      { type: "boolean", default: false, describe: `Also serve ${clientsOf(row)}, ${usual(row.usualPort)}` },
    ],
    [
      `${row.option}-port-base`,
      { type: "number", requiresArg: true, describe: `${other} for ${clientsOf(row)}; implies --${row.option}` },
    ],
  ]);
  return Object.fromEntries(options);
}

/** @throws QuireError INVALID_FIELD */
export const chosenListeners = (args: Readonly<Record<string, unknown>>): ChosenListener[] =>
  allListeners.flatMap((row) => {
    const option = `${row.option}-port-base`;
    const portBase = args[option] ?? (args[row.option] === true ? row.usualPort : undefined);
    return portBase === undefined ? [] : [{ ...row, portBase: checkPortBase(Number(portBase), `--${option}`) }];
  });
