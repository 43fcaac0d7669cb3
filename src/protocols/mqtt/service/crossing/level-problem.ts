import { features, supports } from "../../../../base/feature-level.js";
import { featureRefusal } from "../../../../base/refusals.js";
import type { MqttRouting } from "../mqtt-routing.js";

/** Returns the reason why no message crosses yet. */
export const levelProblem = ({ view: { featureLevel } }: MqttRouting): string | undefined =>
  !supports(featureLevel, features.crossing) ? featureRefusal(features.crossing, featureLevel).message : undefined;
