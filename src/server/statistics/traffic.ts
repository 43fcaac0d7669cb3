import type { Traffic } from "../../core/links/broker-report.ts";

export const NO_TRAFFIC: Traffic = { recordsIn: 0, bytesIn: 0, recordsOut: 0, bytesOut: 0 };

/** A sum of traffic. */
export class TrafficSum implements Traffic {
  recordsIn = 0;
  bytesIn = 0;
  recordsOut = 0;
  bytesOut = 0;

  add({ recordsIn, bytesIn, recordsOut, bytesOut }: Traffic): void {
    this.recordsIn += recordsIn;
    this.bytesIn += bytesIn;
    this.recordsOut += recordsOut;
    this.bytesOut += bytesOut;
  }
}

export const bytesOfTraffic = ({ bytesIn, bytesOut }: Traffic): number => bytesIn + bytesOut;
