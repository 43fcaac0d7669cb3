/** Topics and queue groups, and the ways of gRPC clients, the console, backups and mirrors. */
// The client loads it on demand, which would take real time.
import { injectedError } from "../injected-error.ts";
import "../../../../src/client/backup/backup-calls.ts";
import { text } from "../../../../src/client/index.ts";
import { changeRoutes } from "../../../../src/console/api/change-routes.ts";
import { jobRoutes } from "../../../../src/console/api/job-routes.ts";
import { recordRoutes } from "../../../../src/console/api/record-routes.ts";
import { ignoreRefusal } from "../queues/sim-worker.ts";
import { CHANGED_RETENTION_MS, type Data, type Door, NO_NAMES, type Repertoire, type Trial } from "./repertoire.ts";
import { contentsOf } from "./trial.ts";
import type { Visitor } from "./visitor.ts";

export const TOPIC_DOORS: readonly Door[] = [
  "topic read",
  "topic written",
  "topic changed",
  "topic emptied",
  "topic destroyed",
];
/** Consumers write their own dead letters, so a denial of writing to the source does not concern these topics. */
export const DERIVED_DOORS = TOPIC_DOORS.filter((door) => door !== "topic written");

export async function createTopic({ operator }: Trial, name: string): Promise<string> {
  await operator.topic(name).create({ partitions: 1, ifNotExists: true });
  return name;
}

/** Resolves when a topic has the mark. */
export async function awaitMark({ operator, life }: Trial, topic: string, mark: string): Promise<void> {
  for (let looks = 0; looks < 15; looks++) {
    await life.pause(150);
    if ((await contentsOf(operator, topic).catch(ignoreRefusal))?.includes(mark)) return;
  }
  throw new Error(`${topic} lacks ${mark}`);
}

/** Returns the dead-letter topic of a queue group, whose worker fails every job. */
export async function deadLettersOf(trial: Trial, source: string, group: string): Promise<Data> {
  const jobs = trial.operator.topic(source, { serializer: text });
  const { deadLetterTopic: topic } = await jobs.queue(group).update({ retries: { attempts: 1 } });
  const worker = await jobs.work(group, () => Promise.reject(injectedError()));
  worker.done.catch(ignoreRefusal);
  trial.atEnd(() => worker.close({ timeoutMs: 0 }));
  const plant = (mark: string) => jobs.send(mark).then(() => awaitMark(trial, topic, mark));
  return { ...NO_NAMES, topic, guards: ["topic TOPIC", `topic ${source}`], plant };
}

const endOf = async ({ trial }: Visitor, topic: string): Promise<number> =>
  (await trial.operator.topic(topic).offsets("latest")).get(0) ?? 0;

const queueOf = async (user: Visitor, { topic, group }: Data) => (await user.topic(topic)).queue(group);

/** Lets a stream run beside the trial. */
const watch = ({ done }: { readonly done: Promise<unknown> }): void => void done.catch(() => undefined);

export const grpcRepertoire: Repertoire = {
  scenes: {
    "a topic": {
      doors: TOPIC_DOORS,
      create: async (trial) => ({ ...NO_NAMES, topic: await createTopic(trial, trial.name), guards: ["topic TOPIC"] }),
    },
    "a queue group": {
      doors: ["group read", "group changed", "group emptied", "plain group emptied", "group destroyed"],
      async create(trial) {
        const topic = await createTopic(trial, trial.name);
        await trial.operator.topic(topic).queue(topic).create();
        return { ...NO_NAMES, topic, group: topic, guards: [trial.effect === "read" ? "topic TOPIC" : "group GROUP"] };
      },
    },
    "the dead letters of a queue group": {
      doors: DERIVED_DOORS,
      async create(trial) {
        const source = await createTopic(trial, trial.name);
        // With a dot, the name of the dead-letter topic does not show where that of the source ends.
        const group = trial.life.random.oneIn(2) ? "mailer" : "mail.eu";
        await trial.operator.topic(source).queue(group).create();
        return await deadLettersOf(trial, source, group);
      },
    },
  },
  ways: {
    read: {
      doors: ["topic read"],
      needs: ["read topic TOPIC"],
      async open(user, { topic }) {
        const reader = (await user.topic(topic)).read({ from: "earliest" });
        const readAll = async (): Promise<void> => {
          for await (const { value } of reader) user.see(value);
        };
        watch({ done: readAll() });
      },
    },
    "consume by a pattern": {
      doors: ["topic read"],
      needs: ["read topic TOPIC*", "read group OWN"],
      async open(user, { topic }) {
        const options = { from: "earliest", serializer: text, sessionTimeoutMs: 3_000 } as const;
        const quire = await user.quire();
        watch(
          await quire.consume<string>(user.name, { pattern: `${topic}*` }, ({ value }) => user.see(value), options),
        );
      },
    },
    "work in an own group": {
      doors: ["topic read"],
      needs: ["read topic TOPIC", "read group OWN"],
      open: async (user, { topic }) => watch(await (await user.topic(topic)).work(user.name, user.see)),
    },
    "show a record in the console": {
      doors: ["topic read"],
      needs: ["read topic TOPIC"],
      act: async (user, { topic }) =>
        user.console(
          recordRoutes(user.trial.life.process.clock),
          `/topics/${topic}/records/0/${(await endOf(user, topic)) - 1}`,
        ),
    },
    "list jobs in the console": {
      doors: ["group read"],
      needs: ["read topic TOPIC", "describe group GROUP"],
      act: (user, { topic, group }) => user.console(jobRoutes, `/queues/${topic}/${group}/jobs?state=waiting`),
    },
    "export for a backup": {
      doors: ["topic read"],
      needs: ["read topic TOPIC"],
      async act(user, { topic }) {
        const calls = await (await user.quire()).backupCalls();
        const range = { offset: 0, endOffset: await endOf(user, topic) };
        const { batches } = await calls.export({ topic, topicId: "", partition: 0 }, range);
        return batches.map(({ batch }) => batch.records).join();
      },
    },
    "copy for a mirror": {
      doors: ["topic read"],
      needs: ["read topic TOPIC"],
      async act(user, { topic }) {
        const { batches } = await (await user.quire()).copier().read({ topic, partition: 0 }, 0);
        return batches.map(({ records }) => records).join();
      },
    },
    send: {
      doors: ["topic written"],
      needs: ["write topic TOPIC"],
      open: async (user, { topic }) => (await user.topic(topic)).send("opens the stream"),
      act: async (user, { topic }) => (await user.topic(topic)).send(user.mark),
    },
    "send in a transaction": {
      doors: ["topic written"],
      needs: ["write topic TOPIC"],
      async act(user, data) {
        const topic = await user.topic(data.topic);
        await (await user.quire()).transaction((tx) => void tx.send(topic, user.mark));
      },
    },
    "send in the console": {
      doors: ["topic written"],
      needs: ["write topic TOPIC"],
      act: (user, { topic }) =>
        user.console(recordRoutes(user.trial.life.process.clock), `/topics/${topic}/records`, {
          value: { encoding: "text", data: user.mark },
        }),
    },
    "set a schedule": {
      doors: ["topic written"],
      needs: ["write topic TOPIC"],
      act: async (user, { topic }) => (await user.topic(topic)).schedule(user.name, user.mark, { everyMs: 1_000 }),
    },
    "choose the dead-letter topic of an own queue group": {
      doors: ["topic written"],
      needs: ["write topic TOPIC"],
      uses: ["read topic OWN", "write topic OWN", "read group OWN"],
      async open(user, { topic }) {
        const own = await user.topic(await createTopic(user.trial, user.name));
        const options = { deadLetterTopic: topic, retries: { attempts: 1 } };
        watch(await own.work(user.name, () => Promise.reject(injectedError()), options));
      },
      act: async (user) => (await user.topic(user.name)).send(user.mark),
    },
    "restore records": {
      doors: ["topic written"],
      needs: ["write topic TOPIC", "alter topic TOPIC"],
      async act(user, { topic }) {
        const { trial, name, mark } = user;
        await trial.operator.topic(await createTopic(trial, name), { serializer: text }).send(mark);
        const range = await trial.operator.copier().read({ topic: name, partition: 0 }, 0);
        await (await (await user.quire()).copier().writer({ topic, partition: 0 }, [])).write(range);
      },
    },
    "change the retention": {
      doors: ["topic changed"],
      needs: ["alter topic TOPIC"],
      act: async (user, { topic }) =>
        (await user.topic(topic)).update({ settings: { retentionMs: CHANGED_RETENTION_MS } }),
    },
    trim: {
      doors: ["topic emptied"],
      needs: ["delete topic TOPIC"],
      act: async (user, { topic }) => (await user.topic(topic)).trim(0, await endOf(user, topic)),
    },
    "delete the topic in the console": {
      doors: ["topic destroyed"],
      needs: ["delete topic TOPIC"],
      act: (user, { topic }) => user.console(changeRoutes, `/topics/${topic}/delete`, {}),
    },
    "pause the group": {
      doors: ["group changed"],
      needs: ["alter group GROUP", "describe topic TOPIC"],
      act: async (user, data) => (await queueOf(user, data)).pause(),
    },
    "work in the group": {
      doors: ["group emptied"],
      needs: ["read group GROUP", "read topic TOPIC"],
      act: async (user, { topic, group }) => watch(await (await user.topic(topic)).work(group, () => undefined)),
    },
    "cancel a job": {
      doors: ["group emptied"],
      needs: ["alter group GROUP", "describe topic TOPIC"],
      act: async (user, data) => (await queueOf(user, data)).cancel({ partition: 0, offset: 0 }),
    },
    "drain the group": {
      doors: ["group emptied"],
      needs: ["delete group GROUP", "describe topic TOPIC"],
      act: async (user, data) => (await queueOf(user, data)).drain(),
    },
    "delete the group": {
      doors: ["group destroyed"],
      needs: ["delete group GROUP", "describe topic TOPIC"],
      act: async (user, data) => (await queueOf(user, data)).delete(),
    },
  },
};
