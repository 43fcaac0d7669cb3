import { bytes, type Quire } from "../../../src/client/index.ts";
import type { FinalRead } from "../checkers/client-history.ts";
import { recordsOf } from "./client-workload.ts";
import type { ClusterSimulation } from "./cluster-simulation.ts";
import { isOfWorkload } from "./mix/feature.ts";
import { queuesOf } from "./plan.ts";
import { SimClient } from "./sim-client.ts";
import { readToEnd } from "./transactions/committed-readers.ts";

type Growing<T> = { -readonly [K in keyof T]: T[K] extends readonly (infer Item)[] ? Item[] : T[K] };

/** Reads all partitions with a new client after the faults, from the first record to the last. */
export class FinalReads {
  readonly #simulation: ClusterSimulation;
  readonly #client: SimClient;
  readonly #topics: ReadonlyMap<string, number>;
  readonly #reads = new Map<string, Growing<FinalRead>>();

  constructor(simulation: ClusterSimulation) {
    this.#simulation = simulation;
    this.#topics = new Map(simulation.plan.topics.map(({ name, partitions }) => [name, partitions]));
    const { world, network, addresses } = simulation;
    this.#client = new SimClient({
      world,
      network,
      name: "final",
      brokers: addresses,
      work: ({ quire, isOn }) => this.#readAll(quire, isOn),
    });
  }

  start(): void {
    this.#client.start();
  }

  get isDone(): boolean {
    return this.#client.isDone;
  }

  /** Adds the reads to the history. A partition that could not be read has halted and counts as deleted. */
  record(): void {
    const { plan, compaction, recorder } = this.#simulation;
    // Retention also trims the added partitions of the compacted topic, which brings them into the history.
    for (const partition of compaction?.observer.ends.keys() ?? [])
      recorder.deleted(`${plan.compaction?.topic.name}/${partition}`);
    // The same holds for the queues of a protocol, which have their own checks.
    for (const name of queuesOf(plan)) recorder.deleted(`${name}/0`);
    for (const [topic, partitions] of this.#topics) {
      for (let partition = 0; partition < partitions; partition++) {
        const name = `${topic}/${partition}`;
        const read = this.#reads.get(name);
        if (read === undefined || plan.topics.some((each) => each.name === topic && each.hasOwnLedger))
          this.#simulation.recorder.deleted(name);
        else this.#simulation.recorder.finalRead(read);
      }
    }
  }

  async #readAll(quire: Quire, isOn: () => boolean): Promise<void> {
    for (const [name, partitions] of this.#topics) {
      // The compacted topic has its own readers and checks.
      if (name === this.#simulation.plan.compaction?.topic.name) continue;
      for (let partition = 0; partition < partitions && isOn(); partition++) {
        while (isOn() && !(await this.#read(quire, name, partition)));
      }
    }
    this.#client.end();
  }

  /**
   * Returns false if the read failed and must be repeated, for example because the retention job deleted records
   * meanwhile.
   */
  async #read(quire: Quire, name: string, partition: number): Promise<boolean> {
    const topic = quire.topic(name, { serializer: bytes });
    try {
      const logStart = (await topic.offsets("earliest")).get(partition) ?? 0;
      const read: Growing<FinalRead> = { partition: `${name}/${partition}`, logStart, records: [] };
      const transactions = isOfWorkload(this.#simulation.plan, "transactions", name)
        ? this.#simulation.transactions
        : undefined;
      // Aborted records would be holes in the history of plain records.
      const isolation = transactions === undefined ? "committed" : "uncommitted";
      for await (const batch of topic
        .read({ from: { offset: logStart }, to: "latest", partitions: [partition], isolation })
        .batches())
        read.records.push(...recordsOf(batch));
      if (transactions !== undefined)
        await readToEnd(quire, transactions.observer.recorder, { topic: name, partition, offset: logStart });
      this.#reads.set(read.partition, read);
      return true;
    } catch (thrown) {
      const { world } = this.#simulation;
      world.log("final", () => `final read of ${name}/${partition} fails: ${String(thrown)}`);
      return false;
    }
  }
}
