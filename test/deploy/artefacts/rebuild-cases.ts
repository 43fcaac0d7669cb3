/** The cases of `check-alerts.ts` for rebuilds. */
import { always } from "../time-series.ts";

export const rebuildCases = [
  {
    claim: "a blocked rebuild is an alert after five minutes, and one that waits is none",
    series: {
      'quire_rebuild_phase{instance="b1",broker="3",phase="blocked"}': always(1),
      'quire_rebuild_phase{instance="b1",broker="4",phase="waiting"}': always(1),
    },
    notAfter: 290,
    after: 300,
    alerts: [
      { alert: "QuireRebuildBlocked", labels: { broker: "3" }, summary: "The replicas of broker 3 cannot be rebuilt" },
    ],
  },
];
