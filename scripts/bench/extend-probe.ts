/** Functions for the programs that extend a probe. They run inside a broker, which may be of another build. */
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { readFileSync } from "node:fs";
import { Session } from "node:inspector/promises";
import { createRequire } from "node:module";
import { dirname } from "node:path";
import { pathToFileURL } from "node:url";
import { PROBE_CHANNELS } from "../../src/tools/bench/probes/probe-messages.ts";

/** Returns a function that adds to a count of the phase. The count becomes a field of the probe's figures. */
export function counter(name: string): (more: number) => void {
  let count = 0;
  subscribe(PROBE_CHANNELS.startPhase, () => {
    count = 0;
  });
  subscribe(PROBE_CHANNELS.figures, (figures) => Object.assign(figures as object, { [name]: count }));
  return (more) => {
    count += more;
  };
}

/** Calls `run` when the broker has loaded its code, which is before it sends its first message. */
export function whenLoaded(run: () => Promise<void>): void {
  const onFirstWrite = (): void => {
    unsubscribe(PROBE_CHANNELS.write, onFirstWrite);
    void run();
  };
  subscribe(PROBE_CHANNELS.write, onFirstWrite);
}

/** Returns the prototype of a class in the broker's bundled code, or undefined if this build has no such class. */
export async function brokerPrototype<Instance>(name: string): Promise<Instance | undefined> {
  const folder = dirname(process.argv[1] ?? "");
  const chunks = Object.keys(createRequire(import.meta.url).cache).filter((file) => dirname(file) === folder);
  const file = chunks.find((chunk) => readFileSync(chunk).includes(` ${name} = class`));
  if (file === undefined) return undefined;
  return ((await variableOf(pathToFileURL(file), name)) as { prototype?: Instance } | undefined)?.prototype;
}

/**
 * Returns a variable of a module. If it is not exported, the inspector finds it in the scopes of an exported function.
 */
async function variableOf(module: URL, name: string): Promise<unknown> {
  const values = await import(module.href);
  if (name in values) return values[name];
  const exported = Object.values(values).find((value) => typeof value === "function");
  const inspected = { exported, found: undefined };
  // Several searches can run at once.
  const global = `inspected${name}`;
  Object.assign(globalThis, { [global]: inspected });
  const session = new Session();
  session.connect();
  const { result } = await session.post("Runtime.evaluate", { expression: `${global}.exported` });
  const { internalProperties } = await session.post("Runtime.getProperties", {
    objectId: result.objectId ?? "",
    ownProperties: true,
  });
  await session.post("Runtime.callFunctionOn", {
    objectId: internalProperties?.find((each) => each.name === "[[Scopes]]")?.value?.objectId,
    functionDeclaration: `function () { ${global}.found = Array.from(this, ({ object }) => object.${name}).find(Boolean); }`,
  });
  session.disconnect();
  return inspected.found;
}
