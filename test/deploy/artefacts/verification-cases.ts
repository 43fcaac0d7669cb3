/** The causes of the alerts about the verification of stored data. */
import { from } from "../time-series.ts";

const labels = { instance: "b2" };

export const verificationCases = [
  {
    claim: "damage that stays for a minute is an alert",
    series: { 'quire_verification_damaged_files{instance="b2"}': from(10, 0, 1) },
    notAfter: 60,
    after: 72,
    alerts: [{ alert: "QuireDataDamaged", labels, summary: "Broker b2 has damaged files that it cannot repair" }],
  },
  {
    claim: "a repaired file is an alert",
    series: { 'quire_verification_repaired_files_total{instance="b2"}': from(10, 0, 1) },
    notAfter: 8,
    after: 12,
    alerts: [{ alert: "QuireDataRepaired", labels, summary: "Broker b2 has repaired damaged files" }],
  },
  {
    claim: "an overdue verification is an alert",
    series: { 'quire_verification_overdue{instance="b2"}': from(10, 0, 1) },
    notAfter: 8,
    after: 10,
    alerts: [
      { alert: "QuireVerificationOverdue", labels, summary: "Broker b2 has not verified its stored data for too long" },
    ],
  },
];
