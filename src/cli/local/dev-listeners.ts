import type { Options } from "yargs";
import { assert } from "../../base/assert.ts";
import type { ListenerRow } from "../../base/settings/protocol-settings.ts";
import { allListeners, listeners, settings } from "../../node/settings.ts";
import { clientsOf } from "../../server/config/listeners.ts";
import { flagOf, variableOf } from "../../server/config/settings.ts";
import { isFree } from "../../tools/local-cluster/free-ports.ts";
import type { LocalClusterOptions } from "../../tools/local-cluster/local-cluster.ts";
import { checkPortBase, PORT_DISTANCE } from "../../tools/local-cluster/port-base.ts";
import { type ChosenListener, chosenListeners } from "../options/listener-options.ts";
import { openFlags } from "./open-settings.ts";

/** The options `--NAME-port-base` for the management ports of listeners. */
export const managementOptions: Readonly<Record<string, Options>> = Object.fromEntries(
  listeners.flatMap(({ name, management: port }) => {
    if (port === undefined) return [];
    const describe =
      `First of three ports for ${port.fullTitle}; implies --${name}. ` +
      `Default: ${port.usualPort}, or free ports with --${name}-port-base`;
    return [[`${port.name}-port-base`, { type: "number", requiresArg: true, describe }]];
  }),
);

type Args = Readonly<Record<string, unknown>>;

/**
 * Returns the listeners that `quire dev` serves. The first listener of a protocol brings the further ones along.
 *
 * @throws QuireError INVALID_FIELD
 */
export function servedListeners(args: Args): ChosenListener[] {
  const implied = listeners.filter(
    ({ management }) => management !== undefined && args[`${management.name}-port-base`] !== undefined,
  );
  const further = allListeners.filter(
    ({ protocol, option, repeats }) => option !== protocol && repeats === undefined && isAskedFor(protocol, args),
  );
  const options = [...implied.map(({ name }) => name), ...further.map(({ option }) => option)];
  return chosenListeners({ ...args, ...Object.fromEntries(options.map((option) => [option, true])) });
}

function isAskedFor(option: string, args: Args): boolean {
  return args[option] === true || args[`${option}-port-base`] !== undefined;
}

/** Returns the options with which the brokers of `quire dev` serve the chosen listeners, and no others. */
export const devListeners = (
  chosen: readonly ChosenListener[],
  environment: NodeJS.ProcessEnv,
  args: Args = {},
): Required<Pick<LocalClusterOptions, "listenerPortBases" | "flags">> => ({
  listenerPortBases: Object.fromEntries([
    ...chosen.map(({ option, portBase }) => [option, portBase]),
    ...chosen.flatMap((row) => managementPorts(row, args)),
  ]),
  flags: [
    ...openFlags(environment, chosen),
    ...listeners
      .filter(({ name }) => chosen.some(({ protocol }) => protocol === name))
      .flatMap((row) => devFlags(row, environment)),
  ],
});

type PortBases = NonNullable<LocalClusterOptions["listenerPortBases"]>;

/**
 * Replaces the usual ports of a listener that nobody has asked for by free ones, if they are taken or likely meant for
 * another cluster. Such a port must not stop the command.
 *
 * @param portBase the first port for Quire's own clients
 */
export async function avoidTakenPorts(
  wanted: PortBases,
  { args, portBase, brokers }: { readonly args: Args; readonly portBase: number; readonly brokers: number },
): Promise<{ readonly listenerPortBases: PortBases; readonly warnings: readonly string[] }> {
  const portsFrom = (first: number | "free"): number[] =>
    first === "free" ? [] : Array.from({ length: brokers }, (_, at) => first + at);
  const extras = allListeners.flatMap(({ management, ...row }) => [
    ...(row.option === row.protocol ? [] : [{ ...row, users: clientsOf(row) }]),
    ...(management === undefined ? [] : [{ ...row, option: management.name, users: management.fullTitle }]),
  ]);
  const listenerPortBases = { ...wanted };
  const warnings: string[] = [];
  for (const { protocol, option, users } of extras) {
    const first = wanted[option];
    if (typeof first !== "number" || isAskedFor(option, args)) continue;
    const others = Object.entries(wanted).flatMap(([name, base]) => (name === option ? [] : [base]));
    const own = [portBase - PORT_DISTANCE, portBase, portBase + PORT_DISTANCE, ...others].flatMap(portsFrom);
    // Two clusters that start at the same time would both find the usual ports free.
    const isFirstMoved = wanted[protocol] !== listeners.find(({ name }) => name === protocol)?.usualPort;
    const why = isFirstMoved ? `--${protocol}-port-base is given` : await whyTaken(portsFrom(first), own);
    if (why === undefined) continue;
    listenerPortBases[option] = "free";
    warnings.push(
      `Warning: ${why}, so the ports for ${users} are not ${first} to ${first + brokers - 1}, ` +
        `and change with each start. Choose them with --${option}-port-base.`,
    );
  }
  return { listenerPortBases, warnings };
}

async function whyTaken(ports: readonly number[], own: readonly number[]): Promise<string | undefined> {
  for (const port of ports) if (own.includes(port) || !(await isFree(port))) return `port ${port} is in use`;
  return undefined;
}

/**
 * A management port comes with its listener. If the listener does not use its usual ports, it takes free ones, so that
 * a second cluster needs no further option.
 */
function managementPorts({ management, portBase, usualPort }: ChosenListener, args: Args): [string, number | "free"][] {
  if (management === undefined) return [];
  const option = `${management.name}-port-base`;
  if (args[option] !== undefined) return [[management.name, checkPortBase(Number(args[option]), `--${option}`)]];
  return [[management.name, portBase === usualPort ? management.usualPort : "free"]];
}

/** A variable of the user wins over the table. */
const devFlags = ({ name, dev }: ListenerRow, environment: NodeJS.ProcessEnv): string[] =>
  Object.entries(dev?.settings ?? {}).flatMap(([key, value]) => {
    const setting = `${name}.${key}`;
    assert(Object.hasOwn(settings, setting), () => `${setting} in the table of listeners is a setting`);
    return variableOf(setting) in environment ? [] : [`--${flagOf(setting)}=${value}`];
  });
