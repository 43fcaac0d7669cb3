import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../../src/base/errors.ts";
import { EntryKind } from "../../../../src/base/records/entry-kind.ts";
import { transactionName } from "../../../../src/base/transaction-id.ts";
import { decodeSteps } from "../../../../src/core/broker/formats/steps-codec.ts";
import type { KafkaProducer } from "../../../../src/core/broker/kafka-transactions/id-steps.ts";
import { TransactionalIds } from "../../../../src/core/broker/kafka-transactions/transactional-ids.ts";
import { OpenTransactions } from "../../../../src/core/broker/transactions/participant/open-transactions.ts";
import type { ParticipantStep } from "../../../../src/core/broker/transactions/participant/participant-steps.ts";
import { COORDINATOR, GROUPS, orders, ShakenBroker } from "./shaken-broker.ts";

const SEEDS = Number(process.env["KAFKA_TRANSACTION_SEEDS"] ?? 10);
const TRANSACTIONS_PER_CLIENT = 12;
const TIMEOUT_MS = 2_000;

/** What a client knows of one transaction. Its texts and its group begin with its name. */
interface Attempt {
  readonly name: string;
  readonly texts: string[];
  outcome: "aborted" | "unknown" | "committed";
}

/**
 * Follows the rules of Kafka's clients: it repeats a request until it has an answer, and takes a new epoch after it has
 * given up a batch. A client of Kafka 4 gets an epoch with each end, so the network may repeat all its requests.
 */
class Client {
  readonly attempts: Attempt[] = [];
  readonly #broker: ShakenBroker;
  readonly #name: string;
  readonly #transactionalId: string;
  #producer: KafkaProducer | undefined;
  #sequences = [0, 0];
  readonly #isKafka4: boolean;

  constructor(broker: ShakenBroker, name: string, transactionalId: string, isKafka4: boolean) {
    this.#isKafka4 = isKafka4;
    this.#broker = broker;
    this.#name = name;
    this.#transactionalId = transactionalId;
  }

  async run(startMs: number): Promise<void> {
    await this.#sleep(startMs);
    while (this.attempts.length < TRANSACTIONS_PER_CLIENT) {
      const attempt: Attempt = { name: `${this.#name}.${this.attempts.length}`, texts: [], outcome: "aborted" };
      this.attempts.push(attempt);
      try {
        await this.#transact(this.#producer ?? (await this.#init(undefined)), attempt);
      } catch (thrown) {
        // Every other refusal would stop a real client that has done nothing wrong.
        if (!(thrown instanceof QuireError && thrown.reason === "PRODUCER_FENCED")) throw thrown;
        this.#producer = undefined;
        await this.#sleep(this.#broker.random.below(1_500));
      }
    }
  }

  async #init(replaces: KafkaProducer | undefined): Promise<KafkaProducer> {
    this.#producer = await this.#ask(
      () => this.#broker.init(this.#transactionalId, { timeoutMs: TIMEOUT_MS, replaces }),
      replaces !== undefined,
    );
    this.#sequences = [0, 0];
    return this.#producer;
  }

  async #transact(producer: KafkaProducer, attempt: Attempt): Promise<void> {
    const broker = this.#broker;
    const { random } = broker;
    for (const partition of random.shuffled([0, 1]).slice(random.below(2))) {
      if (!this.#isKafka4) await this.#ask(() => broker.add(producer, orders(partition)));
      for (let left = 1 + random.below(2); left > 0; left--)
        await this.#ask(this.#batch(producer, partition, attempt), true);
      if (!random.oneIn(12)) continue;
      const abandoned = this.#batch(producer, partition, attempt);
      broker.clock.after(random.below(100), () => void broker.send(abandoned));
      await this.#end(producer, false);
      if (!this.#isKafka4) await this.#init(producer);
      return;
    }
    if (!this.#isKafka4) await this.#ask(() => broker.add(producer, GROUPS));
    await this.#ask(() => broker.hold({ ...producer, adds: this.#isKafka4 }, attempt.name), this.#isKafka4);
    if (random.oneIn(20)) await this.#sleep(TIMEOUT_MS);
    const commit = !random.oneIn(4);
    if (commit) attempt.outcome = "unknown";
    await this.#end(producer, commit);
    if (commit) attempt.outcome = "committed";
  }

  async #end(producer: KafkaProducer, commit: boolean): Promise<void> {
    const broker = this.#broker;
    if (!this.#isKafka4) return await this.#ask(() => broker.coordinator.end(producer, commit));
    this.#producer = await this.#ask(() => broker.endEpoch(producer, commit), true);
    this.#sequences = [0, 0];
  }

  #batch(producer: KafkaProducer, partition: number, { name, texts }: Attempt): () => Promise<unknown> {
    const sequence = this.#sequences[partition] as number;
    const text = `${name}.${texts.length}`;
    this.#sequences[partition] = sequence + 1;
    texts.push(text);
    return () => this.#broker.write({ ...producer, adds: this.#isKafka4 }, orders(partition), sequence, text);
  }

  async #ask<Answer>(handle: () => Promise<Answer>, repeatable = false): Promise<Answer> {
    for (;;) {
      const answer = await this.#broker.send(handle, { repeatable });
      if (!(answer instanceof QuireError)) return answer;
      if (answer.retry === "never") throw answer;
    }
  }

  #sleep(forMs: number): Promise<void> {
    return new Promise((resolve) => this.#broker.clock.after(forMs, resolve));
  }
}

function checkAtomic(broker: ShakenBroker, { name, texts, outcome }: Attempt): void {
  const visible = [...broker.texts(orders(0)), ...broker.texts(orders(1))].filter((text) =>
    text.startsWith(`${name}.`),
  );
  const isCommitted = outcome === "unknown" ? visible.length > 0 : outcome === "committed";
  assert.deepEqual(
    { name, visible: visible.sort(), offset: broker.offsetOf(name) },
    { name, visible: isCommitted ? texts : [], offset: isCommitted ? "committed" : "none" },
  );
}

function checkNothingFollowsMarkers(broker: ShakenBroker, partition: number): void {
  const ended = new Set<string>();
  for (const { kind, body, batch } of broker.replica(orders(partition)).applied) {
    if (kind === EntryKind.transaction)
      for (const step of decodeSteps<ParticipantStep>(body)) ended.add(transactionName(step));
    if (kind === EntryKind.records)
      assert.ok(!ended.has(`${batch.producerId}-${batch.producerEpoch}`), `batch ${body} follows its marker`);
  }
}

test("with lost, late and repeated messages, elections and rival instances, each transaction counts entirely or not at all, and none stays open", async () => {
  const outcomes = new Set<string>();
  for (let seed = 1; seed <= 2 * SEEDS; seed++) {
    const isKafka4 = seed % 2 === 0;
    const broker = new ShakenBroker(seed);
    const clients = [
      new Client(broker, "a", "one", isKafka4),
      new Client(broker, "b", "one", seed % 4 === 0),
      new Client(broker, "c", "two", isKafka4),
    ];
    try {
      broker.isShaken = true;
      await broker.until(Promise.all(clients.map((client, at) => client.run(at * 500))));
      broker.isShaken = false;
      await broker.run(TIMEOUT_MS + 1_000);
      for (const attempt of clients.flatMap(({ attempts }) => attempts)) {
        checkAtomic(broker, attempt);
        outcomes.add(attempt.outcome);
      }
      for (const at of [orders(0), orders(1), GROUPS])
        assert.ok(broker.replica(at).machine.stateOf(OpenTransactions).isEmpty);
      for (const partition of [0, 1]) checkNothingFollowsMarkers(broker, partition);
      assert.equal(broker.replica(COORDINATOR).machine.stateOf(TransactionalIds).active.size, 0);
      assert.equal(broker.dataPlane.inflightBytes, 0);
    } catch (cause) {
      throw new Error(`seed ${seed} fails: ${String(cause)}`, { cause });
    }
  }
  assert.deepEqual([...outcomes].sort(), ["aborted", "committed", "unknown"]);
});
