/** The program of a `LevelProcess`. It answers the calls of its parent, and ends together with it. */
import { type LevelCalls, levelCalls } from "./level-calls.ts";

export interface LevelRequest {
  readonly id: number;
  readonly name: keyof LevelCalls;
  readonly parameters: readonly unknown[];
}

export type LevelAnswer =
  | { readonly kind: "ready" }
  | { readonly kind: "result"; readonly id: number; readonly result: unknown }
  | { readonly kind: "error"; readonly id: number; readonly code: unknown; readonly message: string };

async function answer({ id, name, parameters }: LevelRequest): Promise<LevelAnswer> {
  try {
    return { kind: "result", id, result: await Reflect.apply(levelCalls[name], undefined, parameters) };
  } catch (thrown) {
    // The error of a failed opening has LevelDB's own error as its cause.
    const { code, message } = ((thrown as Error).cause ?? thrown) as NodeJS.ErrnoException;
    return { kind: "error", id, code, message };
  }
}

const send = (message: LevelAnswer): void => void process.send?.(message);

// Terminals and systemd send these signals to all processes of a broker, which needs its databases while it stops.
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => undefined);
// `process.exit` would wait for LevelDB's threads, and keep the folder locked meanwhile.
process.on("disconnect", () => process.kill(process.pid, "SIGKILL"));
process.on("message", (request: LevelRequest) => void answer(request).then(send));
send({ kind: "ready" });
