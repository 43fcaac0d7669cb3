import { CROSSING_LEVEL } from "../../../../base/feature-level.js";
import { levelNotReached } from "../../../../base/refusals.js";
import type { MqttRouting } from "../mqtt-routing.js";

/** Returns the reason why no message crosses yet. */
export const levelProblem = ({ view: { featureLevel } }: MqttRouting): string | undefined =>
  featureLevel < CROSSING_LEVEL
    ? levelNotReached("mqtt.exchange", { needed: CROSSING_LEVEL, featureLevel }).message
    : undefined;
