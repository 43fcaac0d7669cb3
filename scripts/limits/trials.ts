import { ACCESS_TRIALS } from "./access-trials.js";
import { AMQP_TRIALS } from "./amqp-trials.js";
import { CORE_TRIALS } from "./core-trials.js";
import { JOB_TRIALS } from "./job-trials.js";
import { KAFKA_TRIALS } from "./kafka-trials.js";
import { MQTT_TRIALS } from "./mqtt-trials.js";
import { ROCKETMQ_TRIALS } from "./rocketmq-trials.js";
import { SHARE_TRIALS } from "./share-trials.js";
import { STREAM_TRIALS } from "./stream-trials.js";
import type { Trial } from "./trial.js";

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
