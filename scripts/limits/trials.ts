import { ACCESS_TRIALS } from "./access-trials.js";
import { AMQP_TRIALS } from "./amqp-trials.js";
import { CORE_TRIALS } from "./core-trials.js";
import { MQTT_TRIALS } from "./mqtt-trials.js";
import type { Trial } from "./trial.js";

export const TRIALS: ReadonlyMap<string, Trial> = new Map(
  Object.entries({ ...CORE_TRIALS, ...ACCESS_TRIALS, ...AMQP_TRIALS, ...MQTT_TRIALS }),
);
