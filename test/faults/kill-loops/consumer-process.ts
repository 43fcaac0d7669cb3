import path from "node:path";
import type { ConsumerAction } from "./check-deliveries.ts";
import { MemberProcess } from "./member-process.ts";

const PROGRAM = path.join(import.meta.dirname, "consumer-program.ts");

export interface ConsumerProcessOptions {
  /** The name of the consumer in its actions. */
  readonly name: string;
  readonly brokers: readonly string[];
  readonly topic: string;
  readonly group: string;
  /** Whether the client commits after each record, or the handler does. */
  readonly commit: "after" | "manual";
  readonly sessionMs: number;
  /** A new file for the consumer's output. */
  readonly file: string;
}

export class ConsumerProcess extends MemberProcess<ConsumerAction> {
  constructor({ name, brokers, topic, group, commit, sessionMs, file }: ConsumerProcessOptions) {
    super({
      name,
      args: [PROGRAM, brokers.join(","), topic, group, commit, String(sessionMs)],
      file,
      parse: (line) => actionOf(name, line),
    });
  }
}

function actionOf(consumer: string, line: string): ConsumerAction {
  const [kind, atMs, partition, offset, value = ""] = line.split(" ");
  const common = { consumer, atMs: Number(atMs), partition: Number(partition), offset: Number(offset) };
  return kind === "committed" ? { ...common, kind } : { ...common, kind: "processed", value };
}
