import { type ChildProcess, fork } from "node:child_process";
import { isReason, QuireError, toQuireError } from "../../../base/errors.ts";

/** Functions that a worker offers to its parent. Their arguments and results are copied by structured cloning. */
type Functions<Calls> = { readonly [Name in keyof Calls]: (...parameters: never) => unknown };

interface CallMessage<Calls> {
  readonly id: number;
  readonly name: keyof Calls;
  readonly parameters: never;
}

type WorkerMessage =
  | { readonly kind: "result"; readonly id: number; readonly result: unknown }
  | {
      readonly kind: "error";
      readonly id: number;
      readonly reason: string;
      readonly message: string;
      readonly stack: string | undefined;
    }
  | { readonly kind: "notice"; readonly notice: unknown };

export interface WorkerProcessOptions<Notice> {
  /** The name of the worker in error messages. */
  readonly name: string;
  /** The path of the module that calls `serveParent`. */
  readonly program: string;
  readonly programArguments?: readonly string[];
  /** Arguments of Node itself. */
  readonly nodeArguments?: readonly string[];
  /** Environment variables, in addition to those of this process. */
  readonly environment?: Readonly<Record<string, string>>;
  /** Called with each value that the worker passes to `notifyParent`. */
  readonly onNotice?: (notice: Notice) => void;
}

interface Pending {
  readonly resolve: (result: never) => void;
  readonly reject: (error: Error) => void;
}

/** A child process whose functions this process can call. It ends together with this process. */
export class WorkerProcess<Calls extends Functions<Calls>, Notice = never> {
  readonly #name: string;
  readonly #child: ChildProcess;
  readonly #pending = new Map<number, Pending>();
  #calls = 0;
  /** The reason for the end of the process; undefined while it is running. */
  #end: Error | undefined;

  constructor({
    name,
    program,
    programArguments = [],
    nodeArguments = [],
    environment = {},
    onNotice,
  }: WorkerProcessOptions<Notice>) {
    this.#name = name;
    this.#child = fork(program, programArguments, {
      execArgv: [...nodeArguments],
      env: { ...process.env, ...environment },
      serialization: "advanced",
      // The output of the worker goes to standard error, because standard output is only for the results of this
      // process.
      stdio: ["ignore", process.stderr.fd, "inherit", "ipc"],
    });
    this.#child.once("error", (error) => this.#ended(error));
    this.#child.once("exit", (code, signal) =>
      this.#ended(new QuireError("INTERNAL", `${name} ended with ${signal ?? `exit code ${code}`}`)),
    );
    this.#child.on("message", (message: WorkerMessage) => {
      if (message.kind === "notice") onNotice?.(message.notice as Notice);
      else this.#settle(message);
    });
  }

  /** 0 if the process could not start. */
  get pid(): number {
    return this.#child.pid ?? 0;
  }

  /**
   * Calls a function of the worker, and resolves with its result.
   *
   * @throws QuireError the error of the function, or INTERNAL if the process has ended. If the process could not start,
   * the error is that of Node.
   */
  call<Name extends keyof Calls>(
    name: Name,
    ...parameters: Parameters<Calls[Name]>
  ): Promise<Awaited<ReturnType<Calls[Name]>>> {
    if (this.#end !== undefined) return Promise.reject(this.#end);
    this.#calls += 1;
    const id = this.#calls;
    const result = new Promise<Awaited<ReturnType<Calls[Name]>>>((resolve, reject) =>
      this.#pending.set(id, { resolve, reject }),
    );
    this.#child.send({ id, name, parameters });
    return result;
  }

  kill(): void {
    this.#child.kill("SIGKILL");
  }

  #settle(message: Exclude<WorkerMessage, { kind: "notice" }>): void {
    const pending = this.#pending.get(message.id);
    this.#pending.delete(message.id);
    if (message.kind === "result") pending?.resolve(message.result as never);
    else {
      const { reason, stack } = message;
      pending?.reject(
        new QuireError(isReason(reason) ? reason : "INTERNAL", `${this.#name}: ${message.message}`, { cause: stack }),
      );
    }
  }

  #ended(why: Error): void {
    this.#end ??= why;
    for (const { reject } of this.#pending.values()) reject(why);
    this.#pending.clear();
  }
}

/** Used by workers. Runs the functions that the parent calls, and ends this process when the parent has ended. */
export function serveParent<Calls extends Functions<Calls>>(functions: Calls): void {
  const send = (message: WorkerMessage): void => {
    process.send?.(message);
  };
  const run = async ({ id, name, parameters }: CallMessage<Calls>): Promise<void> => {
    try {
      send({ kind: "result", id, result: await functions[name](...parameters) });
    } catch (thrown) {
      const { reason, message } = toQuireError(thrown);
      send({ kind: "error", id, reason, message, stack: thrown instanceof Error ? thrown.stack : undefined });
    }
  };
  process.on("message", (message: CallMessage<Calls>) => void run(message));
  process.on("disconnect", () => process.exit(0));
}

/** Used by workers. Sends the parent a message that is not the result of a call. */
export function notifyParent(notice: unknown): void {
  process.send?.({ kind: "notice", notice } satisfies WorkerMessage);
}
