/** The alerts about sick disks. */
import { from } from "../time-series.ts";

export const diskCases = [
  {
    claim: "a disk that hangs, fails or refuses writes for lack of space is an alert at once",
    series: {
      'quire_disk_sick{instance="b1",reason="hung"}': from(10, 0, 1),
      'quire_disk_sick{instance="b2",reason="failing"}': from(10, 0, 1),
      'quire_disk_sick{instance="b3",reason="full"}': from(10, 0, 1),
    },
    notAfter: 8,
    after: 10,
    alerts: [
      { alert: "QuireDiskHung", labels: { instance: "b1", reason: "hung" }, summary: "The disk of broker b1 hangs" },
      {
        alert: "QuireDiskFailing",
        labels: { instance: "b2", reason: "failing" },
        summary: "The disk of broker b2 fails to write",
      },
      {
        alert: "QuireDiskFull",
        labels: { instance: "b3" },
        summary: "Broker b3 accepts no records, because its disk is full",
      },
    ],
  },
  {
    claim: "a full disk is an alert at once",
    series: { 'quire_disk_refuses_records{instance="b2"}': from(10, 0, 1) },
    notAfter: 8,
    after: 10,
    alerts: [
      {
        alert: "QuireDiskFull",
        labels: { instance: "b2" },
        summary: "Broker b2 accepts no records, because its disk is full",
      },
    ],
  },
];
