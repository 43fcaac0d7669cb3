/** The part of the table in `metrics.ts` that says who causes the load. */
export const loadMetrics = {
  quire_load_busy_seconds_total: {
    type: "counter",
    unit: "seconds",
    labels: ["kind", "name"],
    help:
      "Time of scheduled work on the event loop. Select one kind: clients for all of them together, " +
      "user or connection for the ten busiest, or background.",
  },
  quire_load_operations_total: {
    type: "counter",
    labels: ["kind", "name"],
    help: "Admitted operations, such as small appends to one partition, by the same kinds.",
  },
  quire_load_waiting_seconds_total: {
    type: "counter",
    unit: "seconds",
    labels: ["kind", "name"],
    help: "Time in which work waited for its turn, by the same kinds. The waits of several connections add up.",
  },
} as const;
