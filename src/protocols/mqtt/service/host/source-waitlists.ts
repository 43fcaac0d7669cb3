import { Fifo } from "../../../../base/algorithms/fifo.ts";
import { QuireError } from "../../../../base/errors.ts";
import type { ReplicaSetId } from "../../../../base/ids.ts";
import type { Timer } from "../../../../base/ports.ts";
import type { JobOptions } from "../../../../base/queues/job-options.ts";
import { sizeLimitsFor } from "../../../../server/routing/encode-batch.ts";
import { ownSessionCall } from "../../../../server/routing/streams/own-session-call.ts";
import { write } from "../../../../server/routing/streams/write.ts";
import type { MessageRecord } from "../../model/message-record.ts";
import { mqttLimits } from "../../model/mqtt-limits.ts";
import type { Source } from "../mappings-port.ts";
import type { MqttRouting } from "../mqtt-routing.ts";
import { expected } from "../retrying.ts";
import { Wave, type WaveRecord } from "./wave.ts";

export interface WaitlistRecord extends WaveRecord {
  readonly record: MessageRecord;
  readonly job: JobOptions | null;
  readonly writer: WaitlistWriter;
}

export interface WaitlistWriter {
  /**
   * Once it is set, no further record is written. The client sends the failed ones again, and later ones must not
   * precede them.
   */
  readonly failure: QuireError | undefined;
  written(record: WaitlistRecord, error: QuireError | undefined): void;
}

interface Waitlist {
  readonly records: Fifo<WaitlistRecord>;
  readonly wave: Wave;
}

const PURGE_MS = 100;

/**
 * Collects the messages of all connections into one `write` at a time for each source, which costs far less than a
 * `write` for each message.
 */
export class SourceWaitlists {
  readonly #routing: MqttRouting;
  readonly #waitlists = new Map<ReplicaSetId, Waitlist>();
  #purging: Timer | undefined;

  constructor(routing: MqttRouting) {
    this.#routing = routing;
  }

  add(source: Source, record: WaitlistRecord): void {
    const known = this.#waitlists.get(source.id);
    const waitlist = known ?? { records: new Fifo(), wave: new Wave(this.#routing.clock) };
    waitlist.records.push(record);
    waitlist.wave.add(record);
    if (known !== undefined) return;
    this.#waitlists.set(source.id, waitlist);
    this.#routing.clock.soon(() => void this.#run(source, waitlist));
  }

  /** Frees the records of failed writers. A waitlist without a leader would keep them for minutes. */
  purgeSoon(): void {
    this.#purging ??= this.#routing.clock.after(PURGE_MS, () => {
      this.#purging = undefined;
      const failed: WaitlistRecord[] = [];
      for (const { records: waitlist } of this.#waitlists.values()) {
        for (let left = waitlist.size; left > 0; left--) {
          const record = waitlist.shift() as WaitlistRecord;
          (record.writer.failure === undefined ? waitlist : failed).push(record);
        }
      }
      for (const record of failed) record.writer.written(record, record.writer.failure);
    });
  }

  async #run({ id, topic, partition }: Source, { records: waitlist, wave }: Waitlist): Promise<void> {
    const { clock } = this.#routing;
    const call = ownSessionCall();
    // No topic has an empty id, so the records of a deleted source are refused.
    const topicId = this.#routing.view.partitionOf(id)?.topic.topicId ?? "";
    for (let batch = this.#take(topic, waitlist); batch.length > 0; batch = this.#take(topic, waitlist)) {
      const records = batch.map(({ record, job }) => (job === null ? record : { ...record, job }));
      const beganMs = clock.monotonicMs();
      const outcome = await write(this.#routing, topic, records, call, { topicId, partition }).then(
        (parts) => parts[0]?.outcome,
        expected,
      );
      const gathering = wave.after(batch, clock.monotonicMs() - beganMs, waitlist);
      for (const each of batch) each.writer.written(each, outcome instanceof QuireError ? outcome : undefined);
      if (gathering !== undefined) await gathering;
    }
    this.#waitlists.delete(id);
  }

  #take(topic: string, waitlist: Fifo<WaitlistRecord>): WaitlistRecord[] {
    const { view, writer } = this.#routing;
    const batch: WaitlistRecord[] = [];
    let room = Math.min(mqttLimits.batchBytes, sizeLimitsFor({ limits: writer.limits, view }, topic).batchBytesMax);
    for (
      let next = waitlist.at(0);
      next !== undefined && (batch.length === 0 || next.bytes <= room);
      next = waitlist.at(0)
    ) {
      waitlist.shift();
      if (next.writer.failure !== undefined) next.writer.written(next, next.writer.failure);
      else {
        batch.push(next);
        room -= next.bytes;
      }
    }
    return batch;
  }
}
