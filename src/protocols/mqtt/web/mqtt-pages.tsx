import { Item, PROTOCOL_POLL_MS } from "../../../console/web/shell/navigation.tsx";
import { usePolled } from "../../../console/web/shell/polled.ts";
import type { ProtocolPages } from "../../../console/web/shell/protocol-pages.ts";
import { withQuery } from "../../../console/web/shell/requests.ts";
import { DESCRIBE_CLUSTER, lacks } from "../../../console/web/shell/rights.ts";
import { route } from "../../../console/web/shell/route.ts";
import type { MqttMappings } from "../client/public-types.ts";
import { mqttLink } from "./mqtt-link.ts";
import { Mqtt } from "./mqtt-page.tsx";

function MqttItem() {
  const { answer } = usePolled<MqttMappings>("/mqtt/mappings", PROTOCOL_POLL_MS);
  if (!answer?.version && !answer?.defaultPartitions && route.value.segments[0] !== "mqtt") return null;
  return (
    <Item href="/mqtt" icon="M5 19h.01M5 12a7 7 0 0 1 7 7M5 5a14 14 0 0 1 14 14">
      MQTT
    </Item>
  );
}

export const mqttPages: ProtocolPages = {
  view: ([view]) => (view === "mqtt" ? { needs: [DESCRIBE_CLUSTER], page: <Mqtt /> } : undefined),
  NavigationItem: () => (lacks(DESCRIBE_CLUSTER) ? null : <MqttItem />),
  problemLink: ({ kind }) => (kind.startsWith("MQTT_") ? "/mqtt" : undefined),
  partyLink({ kind, protocol, name }) {
    if (protocol !== "mqtt") return undefined;
    return kind === "others" ? "/mqtt" : mqttLink(kind === "sharedSubscription" ? "group" : "client", name);
  },
  remedies: {
    "mqtt clients": ({ flags }) => ({ text: "Show the sessions", href: withQuery("/mqtt", flags) }),
    "mqtt mappings": () => ({ text: "Show the mappings", href: "/mqtt?tab=mappings" }),
  },
};
