/** The rates at which records are written and read. */
export interface Traffic {
  /** Records per second that producers have written. */
  readonly recordsIn: number;
  /** Bytes per second that producers have written, as stored. */
  readonly bytesIn: number;
  /** Records per second that were sent to consumers. */
  readonly recordsOut: number;
  /** Bytes per second that were sent to consumers, as stored. */
  readonly bytesOut: number;
}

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
