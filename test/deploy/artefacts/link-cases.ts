/** The cases of `check-alerts.ts` about links between brokers. */
import { from } from "../time-series.ts";

export const linkCases = [
  {
    claim: "brokers that are cut off from each other are an alert at each of them",
    series: {
      'quire_brokers_connected{instance="b1"}': from(10, 3, 2),
      'quire_brokers_connected{instance="b2"}': from(10, 3, 2),
      'quire_brokers_connected{instance="b3"}': from(10, 3, 1),
    },
    notAfter: 16,
    after: 20,
    alerts: ["b1", "b2", "b3"].map((instance) => ({
      alert: "QuireBrokersDisconnected",
      labels: { instance },
      summary: `Broker ${instance} does not reach all others (missing: ${instance === "b3" ? 2 : 1})`,
    })),
  },
  {
    claim: "one broken link is an alert at its ends, and the partitions that they do not see are not leaderless",
    series: {
      'quire_brokers_connected{instance="b1"}': from(10, 3, 2),
      'quire_brokers_connected{instance="b2"}': from(10, 3, 2),
      'quire_partitions_leaderless{instance="b1"}': from(10, 0, 4),
      'quire_partitions_leaderless{instance="b2"}': from(10, 0, 4),
    },
    after: 30,
    alerts: ["b1", "b2"].map((instance) => ({
      alert: "QuireBrokersDisconnected",
      labels: { instance },
      summary: `Broker ${instance} does not reach all others (missing: 1)`,
    })),
  },
];
