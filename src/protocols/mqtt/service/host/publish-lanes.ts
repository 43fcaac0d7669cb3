import { Fifo } from "../../../../base/algorithms/fifo.js";
import { QuireError } from "../../../../base/errors.js";
import type { ReplicaSetId } from "../../../../base/ids.js";
import type { Timer } from "../../../../base/ports.js";
import type { JobOptions } from "../../../../base/queues/job-options.js";
import { sizeLimitsFor } from "../../../../server/routing/encode-batch.js";
import { ownSessionCall } from "../../../../server/routing/streams/own-session-call.js";
import { write } from "../../../../server/routing/streams/write.js";
import type { MessageRecord } from "../../model/message-record.js";
import { mqttLimits } from "../../model/mqtt-limits.js";
import type { Source } from "../mappings-port.js";
import type { MqttRouting } from "../mqtt-routing.js";
import { expected } from "../retrying.js";
import { Wave, type WaveRecord } from "./wave.js";

export interface LaneRecord extends WaveRecord {
  readonly record: MessageRecord;
  readonly job: JobOptions | null;
  readonly writer: LaneWriter;
}

export interface LaneWriter {
  /**
   * Once it is set, no further record is written. The client sends the failed ones again, and later ones must not
   * precede them.
   */
  readonly failure: QuireError | undefined;
  written(record: LaneRecord, error: QuireError | undefined): void;
}

interface Lane {
  readonly records: Fifo<LaneRecord>;
  readonly wave: Wave;
}

const PURGE_MS = 100;

/**
 * Collects the messages of all connections into one `write` at a time for each source, which costs far less than a
 * `write` for each message.
 */
export class PublishLanes {
  readonly #routing: MqttRouting;
  readonly #lanes = new Map<ReplicaSetId, Lane>();
  #purging: Timer | undefined;

  constructor(routing: MqttRouting) {
    this.#routing = routing;
  }

  add(source: Source, record: LaneRecord): void {
    const known = this.#lanes.get(source.id);
    const lane = known ?? { records: new Fifo(), wave: new Wave(this.#routing.clock) };
    lane.records.push(record);
    lane.wave.add(record);
    if (known !== undefined) return;
    this.#lanes.set(source.id, lane);
    this.#routing.clock.soon(() => void this.#run(source, lane));
  }

  /** Frees the records of failed writers. A lane without a leader would keep them for minutes. */
  purgeSoon(): void {
    this.#purging ??= this.#routing.clock.after(PURGE_MS, () => {
      this.#purging = undefined;
      const failed: LaneRecord[] = [];
      for (const { records: lane } of this.#lanes.values()) {
        for (let left = lane.size; left > 0; left--) {
          const record = lane.shift() as LaneRecord;
          (record.writer.failure === undefined ? lane : failed).push(record);
        }
      }
      for (const record of failed) record.writer.written(record, record.writer.failure);
    });
  }

  async #run({ id, topic, partition }: Source, { records: lane, wave }: Lane): Promise<void> {
    const { clock } = this.#routing;
    const call = ownSessionCall();
    // No topic has an empty id, so the records of a deleted source are refused.
    const topicId = this.#routing.view.partitionOf(id)?.topic.topicId ?? "";
    for (let batch = this.#take(topic, lane); batch.length > 0; batch = this.#take(topic, lane)) {
      const records = batch.map(({ record, job }) => (job === null ? record : { ...record, job }));
      const beganMs = clock.monotonicMs();
      const outcome = await write(this.#routing, topic, records, call, { topicId, partition }).then(
        (parts) => parts[0]?.outcome,
        expected,
      );
      const gathering = wave.after(batch, clock.monotonicMs() - beganMs, lane);
      for (const each of batch) each.writer.written(each, outcome instanceof QuireError ? outcome : undefined);
      if (gathering !== undefined) await gathering;
    }
    this.#lanes.delete(id);
  }

  #take(topic: string, lane: Fifo<LaneRecord>): LaneRecord[] {
    const { view, writer } = this.#routing;
    const batch: LaneRecord[] = [];
    let room = Math.min(mqttLimits.batchBytes, sizeLimitsFor({ limits: writer.limits, view }, topic).batchBytesMax);
    for (let next = lane.at(0); next !== undefined && (batch.length === 0 || next.bytes <= room); next = lane.at(0)) {
      lane.shift();
      if (next.writer.failure !== undefined) next.writer.written(next, next.writer.failure);
      else {
        batch.push(next);
        room -= next.bytes;
      }
    }
    return batch;
  }
}
