import { ACCESS_TRIALS } from "./access-trials.ts";
import { AMQP_TRIALS } from "./amqp-trials.ts";
import { CORE_TRIALS } from "./core-trials.ts";
import { JOB_TRIALS } from "./job-trials.ts";
import { KAFKA_TRIALS } from "./kafka-trials.ts";
import { MQTT_TRIALS } from "./mqtt-trials.ts";
import { ROCKETMQ_TRIALS } from "./rocketmq-trials.ts";
import { SHARE_TRIALS } from "./share-trials.ts";
import { STREAM_TRIALS } from "./stream-trials.ts";
import type { Trial } from "./trial.ts";

export const TRIALS: ReadonlyMap<string, Trial> = new Map(
  Object.entries({
    ...CORE_TRIALS,
    ...STREAM_TRIALS,
    ...JOB_TRIALS,
    ...ACCESS_TRIALS,
    ...KAFKA_TRIALS,
    ...SHARE_TRIALS,
    ...AMQP_TRIALS,
    ...MQTT_TRIALS,
    ...ROCKETMQ_TRIALS,
  }),
);
