import { type GroupDescription, type Quire, type ReceivedRecord, type Topic, text } from "quiremq";
import { until } from "../support/until.ts";

export async function createTopic(quire: Quire, name: string, partitions: number): Promise<Topic<string>> {
  const topic = quire.topic<string>(name, { serializer: text });
  await topic.create({ partitions, replicas: 3 });
  return topic;
}

/** Sends consecutive numbers to all partitions in turn, one after the other, until it is stopped. */
export class NumberSender {
  readonly sent: number[] = [];
  #stopped = false;
  readonly #running: Promise<void>;

  constructor(topic: Topic<string>, partitions: number) {
    this.#running = this.#run(topic, partitions);
  }

  async #run(topic: Topic<string>, partitions: number): Promise<void> {
    for (let number = 0; !this.#stopped; number++) {
      await topic.send(String(number), { partition: number % partitions });
      this.sent.push(number);
    }
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    await this.#running;
  }
}

interface ReceivedNumber {
  readonly consumer: string;
  readonly partition: number;
  readonly offset: number;
  readonly value: number;
}

/** The records that several consumers have received. */
export class ReceivedNumbers {
  readonly records: ReceivedNumber[] = [];

  /** Returns the handler of a consumer. */
  by(consumer: string): (record: ReceivedRecord<string>) => void {
    return ({ partition, offset, value }) => {
      this.records.push({ consumer, partition, offset, value: Number(value) });
    };
  }

  missing(numbers: readonly number[]): number[] {
    const received = new Set(this.records.map(({ value }) => value));
    return numbers.filter((number) => !received.has(number));
  }
}

/** Returns the owner and the generation of each partition. */
export const ownersOf = (group: GroupDescription): Map<string, string> =>
  new Map(
    group.partitions.map(({ topic, partition, owner, generation }) => [
      `${topic}/${partition}`,
      `${owner} ${generation}`,
    ]),
  );

/** Waits until the group is stable with this number of members. */
export async function untilStable(quire: Quire, group: string, members: number): Promise<GroupDescription> {
  let described = await quire.groups().describe(group);
  await until(async () => {
    described = await quire.groups().describe(group);
    return described.state === "stable" && described.members === members;
  }, `group ${group} is stable with ${members} members`);
  return described;
}
