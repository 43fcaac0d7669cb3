import { bypassedDenials, type RuleCheck } from "../../../cli/access/rule-warnings.ts";
import { DEFAULT_MQTT_TOPIC } from "../model/mapping.ts";
import { covers, overlap } from "../model/names.ts";

/** Warns of denials for MQTT topics that a rule for their Quire topic gets around. */
export const checkRules: RuleCheck = (quire, added) =>
  bypassedDenials(quire, added, {
    resource: "mqtt",
    remedy: "Narrow the rule for the topic, or give these MQTT topics another one with: quire mqtt map",
    async loadTopics() {
      const { mappings } = await quire.mqtt().mappings();
      return ({ name }) => {
        const denied = name.replace(/[^/]*%[uc][^/]*/g, "+");
        const last = mappings.findIndex(({ filter }) => covers(filter, denied));
        const topics = (last < 0 ? mappings : mappings.slice(0, last + 1))
          .filter(({ filter }) => overlap(filter, denied))
          .map(({ topic }) => topic);
        return last < 0 ? [...topics, DEFAULT_MQTT_TOPIC] : topics;
      };
    },
  });
