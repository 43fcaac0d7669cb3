import { SetsByKey } from "../../../../base/algorithms/sets-by-key.ts";
import type { Device } from "./steps.ts";

/** A state that more wills of one coordinator share is that of a fleet, and identifies no device. */
const STATE_WILLS_MAX = 8;

/** The holders of wills, by their devices. Ignores a holder without a device. */
export class DeviceIndex<Holder> {
  readonly #byKey = new SetsByKey<string, Holder>();

  /** Returns the holders of the same will. */
  identical({ key }: Device): ReadonlySet<Holder> {
    return this.#byKey.get(key);
  }

  /** Returns the holders of the retained wills that may differ in their payloads, unless they are a fleet. */
  similar({ stateKey = "" }: Device): Holder[] {
    const holders = this.#byKey.get(stateKey);
    return holders.size > STATE_WILLS_MAX ? [] : [...holders];
  }

  add(device: Device | undefined, holder: Holder): void {
    for (const key of [device?.key, device?.stateKey]) if (key !== undefined) this.#byKey.add(key, holder);
  }

  delete(device: Device | undefined, holder: Holder): void {
    for (const key of [device?.key, device?.stateKey]) if (key !== undefined) this.#byKey.delete(key, holder);
  }
}
