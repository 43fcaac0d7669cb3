import { QuireError } from "../../src/base/errors.ts";
import type { Clock } from "../../src/base/ports.ts";
import { StoreFull } from "../../src/base/store-failures.ts";
import { delay } from "../../src/base/waiting.ts";
import type { TierStore } from "../../src/core/broker/tiers/tiers-port.ts";

type Verb = "put" | "get" | "list" | "delete";

/** A store to which nothing happens but what a test does. */
export class MemoryTierStore {
  readonly objects = new Map<string, Buffer>();
  readonly requests: { verb: Verb; key: string }[] = [];
  latencyMs = 5;
  /** `lost` carries the request out, and then fails. */
  faultOf: (verb: Verb, key: string) => "down" | "full" | "lost" | undefined = () => undefined;

  keys(ending = ""): string[] {
    return [...this.objects.keys()].filter((key) => key.endsWith(ending)).sort();
  }

  /** Returns the store of a process with this clock. */
  open(clock: Clock): TierStore {
    const request = async <Result>(verb: Verb, key: string, carryOut: () => Result): Promise<Result> => {
      await delay(clock, this.latencyMs);
      this.requests.push({ verb, key });
      const fault = this.faultOf(verb, key);
      if (fault === "full") throw new StoreFull("STORE_UNAVAILABLE", `cannot ${verb} ${key}: the store is full`);
      const result = fault === "down" ? undefined : carryOut();
      if (fault !== undefined)
        throw new QuireError("STORE_UNAVAILABLE", `cannot ${verb} ${key}: the store does not answer`);
      return result as Result;
    };
    const list = (folder: string) => this.keys().flatMap((key) => (key.startsWith(`${folder}/`) ? { key } : []));
    const copyOf = (bytes: Buffer | undefined) => bytes && Buffer.from(bytes);
    return {
      put: (key, content) => request("put", key, () => void this.objects.set(key, Buffer.from(content))),
      get: (key, range) => request("get", key, () => copyOf(this.objects.get(key)?.subarray(range?.from, range?.to))),
      delete: (key) => request("delete", key, () => void this.objects.delete(key)),
      async *pages(folder) {
        yield await request("list", folder, () => list(folder).reverse());
      },
    };
  }
}
