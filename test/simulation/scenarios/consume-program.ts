import { Machine } from "../../../src/testing/kernel/machine.ts";
import type { SimProcess } from "../../../src/testing/kernel/sim-process.ts";
import { openBidi } from "../../../src/wire/call.ts";
import type {
  ConsumeOpenMessage,
  ConsumePositionMessage,
  ConsumeRequest,
  ConsumeResponse,
} from "../../../src/wire/generated/messages.ts";
import type { Init } from "../../../src/wire/messages/messages.ts";
import { groupService } from "../../../src/wire/services.ts";
import { fromGrpcError } from "../../../src/wire/status.ts";
import type { SimBroker } from "../run/sim-broker.ts";
import { GROUP, type Scenario } from "./scenario.ts";

const RETRY_MS = 200;
/** Half of the default session timeout. */
const SILENCE_MS = 5_000;

interface Partition {
  processed: ConsumePositionMessage;
  nextOffset: number;
}

export interface ProgramOptions extends Init<ConsumeOpenMessage> {
  /** The time for one record. With "never", the test reports records itself. Default: 10. */
  readonly handlerMs?: number | "never";
  /** Whether the program drops the waiting records of a revoked partition. */
  readonly releases?: boolean;
}

/**
 * A consumer with generated stubs, as group.proto describes it. It processes one record at a time. After UNAVAILABLE or
 * silence, its load balancer gives it the next broker.
 */
export class ConsumeProgram {
  /** The values of the processed records. */
  readonly values: unknown[] = [];
  readonly responses: ConsumeResponse[] = [];
  readonly partitions = new Map<number, Partition>();
  readonly process: SimProcess;
  waiting: { readonly partition: Partition; readonly offset: number; readonly value: unknown }[] = [];
  streams = 0;
  /** "ok", or the reason of the error that a retry does not help against. */
  ended: string | undefined;
  send: (request: Init<ConsumeRequest>) => void = () => {};
  cancel = (): void => {};

  constructor(scenario: Scenario, first: SimBroker, { handlerMs = 10, releases, ...fields }: ProgramOptions = {}) {
    const name = `program-${fields.memberId ?? "a"}-${scenario.nowMs}`;
    this.process = new Machine({ world: scenario.world, name }).start();
    const { clock } = this.process;
    const { brokers } = scenario;
    const { dial } = scenario.network.portsOf(this.process);
    const open = (): void => {
      const channel = dial((brokers[(brokers.indexOf(first) + this.streams++) % 3] as SimBroker).address, {});
      const call = openBidi(channel, groupService.Consume);
      let [isOpen, heardMs] = [true, clock.monotonicMs()];
      const end = (how: string | undefined): void => {
        if (!isOpen) return;
        isOpen = false;
        watch.cancel();
        this.send = () => {};
        call.cancel();
        this.ended = how;
        if (how === undefined) clock.after(RETRY_MS, open);
      };
      const watch = clock.every(500, () => clock.monotonicMs() - heardMs > SILENCE_MS && end(undefined));
      this.send = (request) => void call.write(request);
      this.cancel = () => end("cancelled");
      call.on("data", (response: ConsumeResponse) => {
        heardMs = clock.monotonicMs();
        if (isOpen) this.#receive(response, releases === true);
      });
      call.on("status", ({ code }: { code: number }) => code === 0 && end("ok"));
      call.on("error", (thrown: unknown) => {
        const error = fromGrpcError(thrown);
        end(error.status === "UNAVAILABLE" ? undefined : error.reason);
      });
      const held = [...this.partitions.values()];
      this.send({ open: { group: GROUP, topics: ["jobs"], memberId: "a", held, ...fields } });
    };
    clock.after(0, open);
    if (handlerMs !== "never") clock.every(handlerMs, () => this.processNext());
  }

  /** Returns the numbers of the partitions in one list of all responses. */
  told(list: "assigned" | "revoked" | "lost"): number[] {
    return this.responses.flatMap((response) => response[list].map(({ partition }) => partition));
  }

  processNext(): void {
    const record = this.ended === undefined ? this.waiting.shift() : undefined;
    if (record === undefined) return;
    const { partition, offset, value } = record;
    this.values.push(value);
    partition.processed = { ...partition.processed, offset: offset + 1 };
    this.send({ processed: [partition.processed] });
  }

  #receive(response: ConsumeResponse, releases: boolean): void {
    this.responses.push(response);
    for (const { partition } of response.lost) this.#drop(partition);
    for (const { partition } of releases ? response.revoked : []) {
      const dropped = this.#drop(partition);
      if (dropped !== undefined) this.send({ released: [dropped.processed] });
    }
    for (const processed of response.assigned) {
      if (this.partitions.get(processed.partition)?.processed.generation !== processed.generation)
        this.partitions.set(processed.partition, { processed, nextOffset: processed.offset });
    }
    for (const { partition: number, offset, value } of response.records) {
      const partition = this.partitions.get(number) as Partition;
      partition.nextOffset = offset + 1;
      this.waiting.push({ partition, offset, value: JSON.parse(String(value)) });
    }
  }

  #drop(number: number): Partition | undefined {
    const dropped = this.partitions.get(number);
    this.partitions.delete(number);
    this.waiting = this.waiting.filter(({ partition }) => partition !== dropped);
    return dropped;
  }
}
