import { readdirSync } from "node:fs";
import type { MethodRow } from "../../src/api/method-row.ts";
import { createMethodTable } from "../../src/api/method-table.ts";
import { protocols } from "../../src/installed/broker.ts";
import { serviceOf } from "../../src/wire/method.ts";
import * as coreServices from "../../src/wire/services.ts";

/** Finds the rows by the names of their files, so that the general tests import no protocol. */
async function rowsOf(protocol: string): Promise<MethodRow[]> {
  const folder = new URL(`../../src/protocols/${protocol}/service/`, import.meta.url);
  const files = readdirSync(folder).filter((file) => file.endsWith("-methods.ts"));
  const modules: Record<string, readonly MethodRow[]>[] = await Promise.all(
    files.map((file) => import(new URL(file, folder).href)),
  );
  return modules.flatMap((module) => Object.values(module).flat());
}

/** The rows of the core and of all installed protocols. Their handlers lack the protocols' parts. */
export const allMethods = createMethodTable((await Promise.all(protocols.map(({ name }) => rowsOf(name)))).flat());

/** The definitions of the core's services, and of those that the installed protocols add. */
export const allServices = [
  ...new Set([...Object.values(coreServices), ...[...allMethods.values()].map(({ method }) => serviceOf(method))]),
];

const METHODS_OF_PROTOCOLS = { amqp: /Amqp/, mqtt: /Mqtt/, rocketmq: /HalfMessage/ };

/** Whether the method with this path or name belongs to the core or to an installed protocol. */
export const isInstalled = (method: string): boolean =>
  Object.entries(METHODS_OF_PROTOCOLS).every(
    ([protocol, methods]) => !methods.test(method) || protocols.some(({ name }) => name === protocol),
  );
