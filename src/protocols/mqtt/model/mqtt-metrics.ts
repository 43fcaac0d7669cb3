/** The metrics of MQTT. */
export const mqttMetrics = {
  quire_mqtt_sessions: {
    type: "gauge",
    labels: ["state"],
    help: "MQTT sessions that this broker coordinates, by state: online or offline.",
  },
  quire_mqtt_subscriptions: {
    type: "gauge",
    labels: [],
    help: "MQTT subscriptions. Each counts on one broker.",
  },
  quire_mqtt_messages: {
    type: "gauge",
    labels: ["state"],
    help:
      "Undelivered MQTT messages, by state: backlog, inflight, " +
      "or outbox for wills and QoS 2 on the way to their topics.",
  },
  quire_mqtt_outbox_oldest_seconds: {
    type: "gauge",
    unit: "seconds",
    labels: [],
    help:
      "Age of the oldest message in an outbox of this broker's MQTT coordinators, or 0. " +
      "Use the maximum, not the sum.",
  },
  quire_mqtt_coordinator_used_ratio: {
    type: "gauge",
    labels: [],
    help: "Used share of the room for sessions in this broker's fullest MQTT coordinator. Use the maximum, not the sum.",
  },
  quire_mqtt_retained_messages: {
    type: "gauge",
    labels: [],
    help: "Retained MQTT messages in the partitions that this broker leads.",
  },
  quire_mqtt_retained_bytes: {
    type: "gauge",
    unit: "bytes",
    labels: [],
    help: "Size of the retained MQTT messages in the partitions that this broker leads.",
  },
  quire_mqtt_received_total: {
    type: "counter",
    labels: ["qos"],
    help: "PUBLISH packets from MQTT clients, including refused and repeated ones.",
  },
  quire_mqtt_delivered_total: {
    type: "counter",
    labels: ["qos"],
    help: "PUBLISH packets to MQTT clients, including repeated ones.",
  },
  quire_mqtt_dropped_total: {
    type: "counter",
    labels: ["reason"],
    help: "MQTT messages that did not reach a subscriber, by reason. `quire mqtt status` explains the reasons.",
  },
} as const;
