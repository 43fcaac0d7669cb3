import { SetsByKey } from "../../../../base/algorithms/sets-by-key.ts";
import type { ReplicaSetId } from "../../../../base/ids.ts";
import { DeviceIndex } from "./device-index.ts";
import { bytesOf, type Ledger } from "./ledger.ts";
import type { OutboxBatch, PendingPublish, StepOf } from "./steps.ts";

export interface OutboxEntry extends PendingPublish {
  readonly serial: number;
  readonly clientId: string;
  /** 0 for a will. */
  readonly packetId: number;
  readonly timestampMs: number;
}

const sizeOf = ({ name, record, clientId, caller, device }: OutboxEntry): number =>
  record.length + bytesOf(device) + bytesOf([name, clientId, caller]);

/** The wills and the messages with QoS 2 that are not in their topics yet. */
export class PublishOutbox {
  /** By serial, oldest first. */
  readonly entries = new Map<number, OutboxEntry>();
  readonly byClient = new SetsByKey<string, number>();
  readonly byDevice = new DeviceIndex<number>();
  readonly batches = new Map<ReplicaSetId, OutboxBatch>();
  /** The producer of the last batch. */
  producer = { producerId: 0, epoch: 0 };
  readonly #ledger: Ledger;

  constructor(ledger: Ledger) {
    this.#ledger = ledger;
  }

  /** Returns the serial. */
  add({ name, record, caller, device, notBeforeMs = 0 }: PendingPublish, clientId: string, packetId: number): number {
    const ledger = this.#ledger;
    const pending = {
      serial: ledger.nextSerial(),
      clientId,
      packetId,
      timestampMs: Math.max(ledger.time.latestMs, notBeforeMs),
      name,
      record,
      caller,
      device,
    };
    this.put(pending);
    ledger.counts.outboxBytes += sizeOf(pending);
    ledger.observer?.outboxEntryAdded(pending.serial);
    return pending.serial;
  }

  put(pending: OutboxEntry): void {
    this.entries.set(pending.serial, pending);
    this.byClient.add(pending.clientId, pending.serial);
    this.byDevice.add(pending.device, pending.serial);
  }

  beginBatch({ source, parcels: entries, producerId, epoch }: OutboxBatch): void {
    this.batches.set(source, { source, parcels: entries, producerId, epoch });
    this.producer = { producerId, epoch };
  }

  /** Returns the removed entries. */
  endBatch({ source, parcels: entries }: StepOf<"shipped">): OutboxEntry[] {
    if (source !== undefined) this.batches.delete(source);
    const removed = entries.flatMap((serial) => this.entries.get(serial) ?? []);
    for (const pending of removed) {
      this.entries.delete(pending.serial);
      this.byClient.delete(pending.clientId, pending.serial);
      this.byDevice.delete(pending.device, pending.serial);
      this.#ledger.counts.outboxBytes -= sizeOf(pending);
    }
    return removed;
  }
}
