import { SetsByKey } from "../../../../base/algorithms/sets-by-key.js";
import type { ReplicaSetId } from "../../../../base/ids.js";
import { bytesOf, type Ledger } from "./ledger.js";
import type { Parcel, Shipment, StepOf } from "./steps.js";

export interface WaitingParcel extends Parcel {
  readonly serial: number;
  readonly clientId: string;
  /** 0 for a will. */
  readonly packetId: number;
  readonly timestampMs: number;
}

const sizeOf = ({ name, record, clientId, caller }: WaitingParcel): number => record.length + bytesOf([name, clientId, caller]);

/** The wills and the messages with QoS 2 that are not in their topics yet. */
export class Outbox {
  /** By serial, oldest first. */
  readonly parcels = new Map<number, WaitingParcel>();
  readonly byClient = new SetsByKey<string, number>();
  readonly shipments = new Map<ReplicaSetId, Shipment>();
  /** The producer of the last shipment. */
  producer = { producerId: 0, epoch: 0 };
  readonly #ledger: Ledger;

  constructor(ledger: Ledger) {
    this.#ledger = ledger;
  }

  /** Returns the serial. */
  add({ name, record, caller }: Parcel, clientId: string, packetId: number): number {
    const ledger = this.#ledger;
    const parcel = { serial: ledger.nextSerial(), clientId, packetId, timestampMs: ledger.time.latestMs, name, record, caller };
    this.put(parcel);
    ledger.counts.outboxBytes += sizeOf(parcel);
    ledger.observer?.parcelAdded(parcel.serial);
    return parcel.serial;
  }

  put(parcel: WaitingParcel): void {
    this.parcels.set(parcel.serial, parcel);
    this.byClient.add(parcel.clientId, parcel.serial);
  }

  ship({ source, parcels, producerId, epoch }: Shipment): void {
    this.shipments.set(source, { source, parcels, producerId, epoch });
    this.producer = { producerId, epoch };
  }

  /** Returns the removed parcels. */
  shipped({ source, parcels }: StepOf<"shipped">): WaitingParcel[] {
    if (source !== undefined) this.shipments.delete(source);
    const removed = parcels.flatMap((serial) => this.parcels.get(serial) ?? []);
    for (const parcel of removed) {
      this.parcels.delete(parcel.serial);
      this.byClient.delete(parcel.clientId, parcel.serial);
      this.#ledger.counts.outboxBytes -= sizeOf(parcel);
    }
    return removed;
  }
}
