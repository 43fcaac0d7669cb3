import assert from "node:assert/strict";
import type { Kind, Site } from "./kind.ts";
import { plainCalls } from "./plain-calls.ts";

/** Enough simultaneous producers that a leader merges some of their batches. */
const PRODUCERS = 8;
/** The generator's `producers.perPartitionMax`, which is enough for two rounds. Earlier producers are forgotten. */
export const PRODUCERS_KEPT = 20;

interface Appended {
  readonly request: { readonly value: string; readonly identity: object };
  readonly offset: number;
}

interface Note {
  readonly appended: readonly Appended[];
  readonly named: { readonly name: string; readonly id: number; readonly epoch: number };
}

function produceService(site: Site) {
  const calls = plainCalls(site);
  return {
    init: (request: object) => calls.ask("ProduceService.InitProducer", request),
    async append(request: Appended["request"]): Promise<Appended> {
      const { records } = await calls.ask("ProduceService.Append", {
        topic: "payments",
        partition: 0,
        records: [{ value: Buffer.from(request.value) }],
        ...request.identity,
      });
      assert.equal(records[0].error, null);
      return { request, offset: records[0].offset };
    },
    [Symbol.dispose]: calls[Symbol.dispose],
  };
}

/** The sequences of idempotent producers, the epochs of named ones, and idempotency keys. */
export const producers: Kind<Note> = {
  level: 1,
  prepare: ({ quire }) => quire.topic("payments").create({ partitions: 1 }),
  async write(site) {
    const { round, level } = site;
    using service = produceService(site);
    const newProducers = async (count: number): Promise<object[]> => {
      const { producer_id: first } = await service.init({ count });
      return Array.from({ length: count }, (_, at) => ({ producer_id: first + at }));
    };
    if (round === 0)
      for (const identity of await newProducers(PRODUCERS_KEPT)) await service.append({ value: "forgotten", identity });
    const identities = await newProducers(PRODUCERS);
    if (level >= 11) identities.push({ idempotency_key: `key-${round}` });
    const appended = await Promise.all(
      identities.map((identity, at) => service.append({ value: `payment ${round} ${at}`, identity })),
    );
    const name = `till-${round}`;
    await service.init({ name });
    const { producer_id: id, epoch } = await service.init({ name });
    return { appended, named: { name, id, epoch } };
  },
  async check(site, notes) {
    if (site.isRestored) return;
    using service = produceService(site);
    const appended = notes.slice(-2).flatMap((note) => note.appended);
    assert.deepEqual(await Promise.all(appended.map(({ request }) => service.append(request))), appended);
    for (const { named } of notes) {
      const { producer_id: id, epoch } = await service.init({ name: named.name });
      assert.equal(id, named.id);
      assert.ok(epoch > named.epoch, `${named.name} gets a new epoch`);
    }
    const { producer_id: newId } = await service.init({});
    assert.ok(
      notes.every(({ named }) => named.id !== newId),
      "no id is issued twice",
    );
  },
};
