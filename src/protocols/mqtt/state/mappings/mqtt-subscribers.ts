/**
 * Finds the job options that MQTT subscribers would ignore. An expiry is not among them, because their feeds get it
 * from the record index.
 */

import { QuireError } from "../../../../base/errors.ts";
import { limits } from "../../../../base/limits.ts";
import { zeroedBuffer } from "../../../../base/own-buffer.ts";
import type { JobOptions } from "../../../../base/queues/job-options.ts";
import { Compression } from "../../../../base/records/record-batch.ts";
import type { LeaderServices } from "../../../../core/broker/leader-services.ts";
import {
  type BatchWithJobs,
  changesOrder,
  type KeyedRecord,
  type Subscribers,
} from "../../../../core/broker/write/subscribers.ts";
import { DEFAULT_MQTT_TOPIC, mappingLimits } from "../../model/mapping.ts";
import { nameOfKey } from "../../model/message-record.ts";
import { covers } from "../../model/names.ts";
import type { MqttInfo } from "./mqtt-info.ts";
import { mqttOf } from "./mqtt-mappings.ts";

const CODECS = ["gzip", "lz4", "zstd"] as const;
/** Every codec shrinks these bytes once it is loaded. */
const PROBE = zeroedBuffer(256);

export class MqttSubscribers implements Subscribers {
  readonly #services: Pick<LeaderServices, "view" | "records">;

  constructor(services: Pick<LeaderServices, "view" | "records">) {
    this.#services = services;
  }

  reads(topic: string): boolean {
    return mqttOf(this.#services.view).topics.some((source) => source.topic === topic);
  }

  orderRefusal(record: KeyedRecord, options: JobOptions): QuireError | undefined {
    if (
      !changesOrder(options, record.nowMs) ||
      !this.reads(record.topic) ||
      !reachesSubscribers(mqttOf(this.#services.view), record)
    )
      return undefined;
    const option = options.priority > 0 ? `priority ${options.priority}` : "delay";
    return optionsRefusal(
      record.topic,
      `the ${option}`,
      "leave it out, or let a worker of another topic forward the message",
    );
  }

  batchRefusal({ topic, batch, jobs = [] }: BatchWithJobs, nowMs: number): QuireError | undefined {
    const { records } = this.#services;
    const codec = CODECS.find((name) => Compression[name] === batch.compression);
    const relevant = jobs.filter(
      ({ options, keyHash }) =>
        options !== null && changesOrder(options, nowMs) && (codec === undefined || keyHash !== 0),
    );
    if (relevant.length === 0) return undefined;
    const body = codec === undefined ? batch.body : records.uncompressSmall(codec, batch.body, limits.batchBytes);
    if (body === undefined) {
      if (codec !== undefined && records.compressSmall(codec, PROBE) === undefined) {
        throw new QuireError("NOT_READY", `this broker has not loaded ${codec} yet; try again in a moment`, {
          retryAfterMs: 20,
        });
      }
      return optionsRefusal(
        topic,
        "a delay or a priority in this compressed batch",
        `send it uncompressed, or as one frame with at most ${limits.batchBytes} bytes of records`,
      );
    }
    const { ends } = records.layout(body, batch.recordCount, body.length);
    let next = 0;
    for (const { position, options } of relevant) {
      const end = ends[position];
      // `JobIntake` refuses positions that do not rise, or are outside the batch.
      if (options === null || end === undefined || position < next) return undefined;
      next = position + 1;
      const { key } = records.decode(body.subarray(ends[position - 1] ?? 0, end));
      const refusal = this.orderRefusal({ topic, key, nowMs }, options);
      if (refusal !== undefined) return refusal;
    }
    return undefined;
  }
}

function reachesSubscribers(mapped: MqttInfo, { topic, key, nowMs }: KeyedRecord): boolean {
  const name = nameOfKey(key);
  if (name === undefined) return false;
  const tables = [mapped, ...mapped.former.filter(({ replacedMs }) => nowMs < replacedMs + mappingLimits.overlapMs)];
  return tables.some(
    ({ mappings }) => (mappings.find(({ filter }) => covers(filter, name))?.topic ?? DEFAULT_MQTT_TOPIC) === topic,
  );
}

function optionsRefusal(topic: string, ignored: string, remedy: string): QuireError {
  const description = `the MQTT subscribers of topic ${topic} would ignore ${ignored}; ${remedy}`;
  return new QuireError("INVALID_FIELD", description, { details: { topic }, fields: [{ field: "job", description }] });
}
