import { features, supports } from "../../../../base/feature-level.ts";
import { featureRefusal } from "../../../../base/refusals.ts";
import type { MqttRouting } from "../mqtt-routing.ts";

/** Returns the reason why no message crosses yet. */
export const levelProblem = ({ view: { featureLevel } }: MqttRouting): string | undefined =>
  !supports(featureLevel, features.crossing) ? featureRefusal(features.crossing, featureLevel).message : undefined;
