import { startWorker } from "../programs.ts";
import type { BystanderCalls, BystanderPlan } from "./bystander-program.ts";

/** The waits of a bystander's messages, in milliseconds. */
export type Waits = readonly number[];

export interface Bystander extends Disposable {
  /** Returns the waits of the messages since the last call, when all have their outcome. */
  takeWaits(): Promise<Waits>;
}

/** The bystander has its own process, so that a heavy client does not delay it. */
export async function startBystander(plan: BystanderPlan): Promise<Bystander> {
  const worker = startWorker<BystanderCalls>(new URL("bystander-program.ts", import.meta.url), "bystander");
  await worker.call("start", plan);
  return { takeWaits: () => worker.call("takeWaits"), [Symbol.dispose]: () => worker.kill() };
}
