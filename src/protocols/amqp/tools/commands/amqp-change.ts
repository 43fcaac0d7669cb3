/** The commands that create and delete the AMQP objects. */
import type { InferredOptionTypes } from "yargs";
import { QuireError } from "../../../../base/errors.ts";
import { printable } from "../../../../base/text/printable.ts";
import { command } from "../../../../cli/command-line/command.ts";
import { type ConnectionArgs, connectionOptions, withQuire } from "../../../../cli/options/connection.ts";
import { jsonOption, yesOption } from "../../../../cli/options/shared-options.ts";
import { plural, print, printJson, printMessage } from "../../../../cli/output/print.ts";
import { isConfirmed } from "../../../../cli/output/prompt.ts";
import type { AmqpAdmin, Quire } from "../../../../client/index.ts";
import { POLICY_KEYS } from "../../model/policy-definition.ts";
import { EXCHANGE_TYPES, QUEUE_TYPES } from "../../model/topology.ts";
import { limitOption, nameArgument, pairsOption, parseLimit, parsePairs, vhostOption } from "./amqp-options.ts";
import { waitingDeadLetters } from "./waiting-dead-letters.ts";

const common = { ...jsonOption, ...connectionOptions };
const flag = (describe: string) => ({ type: "boolean", default: false, describe }) as const;
const transient = flag("Not durable, to match the declaration of a client. It survives a restart anyway");

interface Change {
  /** What `--json` prints. */
  readonly facts: object;
  /** Asks for a confirmation if the change loses messages. */
  readonly confirm?: Parameters<typeof isConfirmed>[0];
  /** Returns the number of removed messages, if it removes any. */
  run(amqp: AmqpAdmin, quire: Quire): Promise<unknown>;
  done(messages: string): string;
}

async function change(
  args: ConnectionArgs & { readonly json: boolean },
  { facts, confirm, run, done }: Change,
): Promise<void> {
  if (confirm !== undefined && !(await isConfirmed({ ...confirm, question: printable(confirm.question) }))) return;
  const messages = await withQuire(args, (quire) => run(quire.amqp(), quire));
  if (args.json) printJson({ ...facts, ...(typeof messages === "number" && { messages }) });
  else print(printable(done(plural(Number(messages), "ready message"))));
}

const vhostCreate = command({
  usage: "amqp vhost create <name>",
  summary: "Create a virtual host",
  positionals: nameArgument("virtual host"),
  options: {
    "default-queue-type": {
      choices: QUEUE_TYPES,
      describe: "Type of later queues that name none. Also changes an existing virtual host",
    },
    description: {
      type: "string",
      requiresArg: true,
      describe: "Text for people. Also changes an existing virtual host",
    },
    "max-connections": limitOption("AMQP connections in the whole cluster"),
    "max-queues": limitOption("queues"),
    ...common,
  },
  examples: [["$0 amqp vhost create shop", "clients connect to amqp://HOST/shop"]],
  run: ({ name, ...args }) =>
    change(args, {
      facts: { name },
      run: (amqp) =>
        amqp.declare("vhost", {
          name,
          defaultQueueType: args["default-queue-type"],
          description: args.description,
          maxConnections: parseLimit("max-connections", args["max-connections"]),
          maxQueues: parseLimit("max-queues", args["max-queues"]),
        }),
      done: () => `Virtual host ${name} is declared.`,
    }),
});

const vhostDelete = command({
  usage: "amqp vhost delete <name>",
  summary: "Delete a virtual host with all its objects and messages",
  positionals: nameArgument("virtual host"),
  options: { ...yesOption, ...common },
  examples: [["$0 amqp vhost delete shop --yes", "without confirmation"]],
  run: ({ name, yes, ...args }) =>
    change(args, {
      facts: { deleted: name },
      confirm: {
        question: `This deletes virtual host ${name} with all its queues and messages, and closes its connections.`,
        word: name,
        yes,
      },
      run: async (amqp) => void (await amqp.delete("vhost", { name })),
      done: () => `Virtual host ${name} is deleted.`,
    }),
});

const policySet = command({
  usage: "amqp policy set <name>",
  summary: "Create or replace a policy. It changes the matching queues and exchanges at once",
  positionals: nameArgument("policy"),
  options: {
    pattern: {
      type: "string",
      requiresArg: true,
      demandOption: true,
      describe: "Regular expression that must match a part of the name",
    },
    set: { ...pairsOption(`One of ${POLICY_KEYS.join(", ")}`), demandOption: true },
    "apply-to": {
      choices: ["all", "exchanges", "queues", "classic_queues", "quorum_queues", "streams"],
      default: "all",
      describe: "Kind of objects",
    },
    priority: {
      type: "number",
      requiresArg: true,
      default: 0,
      describe: "Of the matching policies, only the one with the highest priority applies",
    },
    ...vhostOption,
    ...common,
  },
  examples: [
    [
      "$0 amqp policy set cap --pattern ^orders --set max-length=10000 --set overflow=reject-publish",
      "if a queue has its own limit, the lower applies",
    ],
  ],
  run({ vhost, name, pattern, priority, ...args }) {
    const policy = {
      vhost,
      name,
      pattern,
      applyTo: args["apply-to"],
      priority,
      definition: parsePairs("set", args.set),
    };
    // A misspelt limit must be refused, or the user would assume that it applies.
    const unknown = Object.keys(policy.definition).find((key) => !POLICY_KEYS.includes(key));
    if (unknown !== undefined)
      throw new QuireError("INVALID_FIELD", `--set ${unknown} has no effect; use one of ${POLICY_KEYS.join(", ")}`);
    return change(args, {
      facts: policy,
      run: (amqp) => amqp.declare("policy", policy),
      done: () => `Policy ${name} is set.`,
    });
  },
});

const policyDelete = command({
  usage: "amqp policy delete <name>",
  summary: "Delete a policy",
  positionals: nameArgument("policy"),
  options: { ...vhostOption, ...common },
  examples: [["$0 amqp policy delete cap", "the next matching policy then applies"]],
  run: ({ vhost, name, ...args }) =>
    change(args, {
      facts: { vhost, deleted: name },
      run: async (amqp) => void (await amqp.delete("policy", { vhost, name })),
      done: () => `Policy ${name} is deleted.`,
    }),
});

const exchangeCreate = command({
  usage: "amqp exchange create <name>",
  summary: "Create an exchange",
  positionals: nameArgument("exchange"),
  options: {
    type: { choices: EXCHANGE_TYPES, default: "direct", describe: "How it routes messages" },
    internal: flag("Only other exchanges may route messages to it"),
    "auto-delete": flag("Delete it with its last binding"),
    transient,
    argument: pairsOption("An argument"),
    ...vhostOption,
    ...common,
  },
  examples: [
    [
      "$0 amqp exchange create events --type topic --argument alternate-exchange=lost",
      "unroutable messages go to the exchange lost",
    ],
  ],
  run({ vhost, name, type, internal, ...args }) {
    const exchange = {
      vhost,
      name,
      type,
      durable: !args.transient,
      autoDelete: args["auto-delete"],
      internal,
      arguments: parsePairs("argument", args.argument),
    };
    return change(args, {
      facts: exchange,
      run: (amqp) => amqp.declare("exchange", exchange),
      done: () => `Exchange ${name} is declared.`,
    });
  },
});

const exchangeDelete = command({
  usage: "amqp exchange delete <name>",
  summary: "Delete an exchange with its bindings",
  positionals: nameArgument("exchange"),
  options: { "if-unused": flag("Only if it has no bindings"), ...vhostOption, ...yesOption, ...common },
  examples: [["$0 amqp exchange delete events --if-unused --yes", "without confirmation"]],
  run: ({ vhost, name, yes, ...args }) =>
    change(args, {
      facts: { vhost, deleted: name },
      confirm: {
        question: `This deletes exchange ${name} in ${vhost} with its bindings. Publishing to it then fails.`,
        word: name,
        yes,
      },
      run: async (amqp) => void (await amqp.delete("exchange", { vhost, name }, { ifUnused: args["if-unused"] })),
      done: () => `Exchange ${name} is deleted.`,
    }),
});

const queueCreate = command({
  usage: "amqp queue create <name>",
  summary: "Create a stored queue or a stream",
  positionals: nameArgument("queue"),
  options: {
    type: { choices: ["classic", "quorum", "stream"], describe: "Sets x-queue-type. Every type is replicated" },
    transient,
    argument: pairsOption("An argument"),
    topic: {
      type: "string",
      requiresArg: true,
      describe: "Take over this existing topic, such as the copy of a mirror. It is deleted with the queue",
    },
    group: {
      type: "string",
      requiresArg: true,
      implies: "topic",
      describe: "The queue group of that topic, whose unfinished jobs become the messages",
    },
    ...vhostOption,
    ...common,
  },
  examples: [
    [
      "$0 amqp queue create orders --type quorum --argument x-message-ttl=60000",
      "clients must declare it with the same arguments",
    ],
  ],
  run({ vhost, name, type, topic, group, ...args }) {
    const table = { ...parsePairs("argument", args.argument), ...(type !== undefined && { "x-queue-type": type }) };
    const queue = {
      vhost,
      name,
      durable: !args.transient,
      arguments: table,
      attach: topic === undefined ? undefined : { topic, group, ownsTopic: true },
    };
    return change(args, {
      facts: queue,
      run: (amqp) => amqp.declare("queue", queue),
      done: () => `Queue ${name} is declared.`,
    });
  },
});

const queuePurge = command({
  usage: "amqp queue purge <name>",
  summary: "Remove the ready messages of a queue",
  positionals: nameArgument("queue"),
  options: { ...vhostOption, ...yesOption, ...common },
  examples: [["$0 amqp queue purge orders --yes", "without confirmation. Consumers keep the messages that they hold"]],
  run: ({ vhost, name, yes, ...args }) =>
    change(args, {
      facts: { vhost, name },
      confirm: { question: `This removes all ready messages of queue ${name} in ${vhost}.`, word: name, yes },
      run: (amqp) => amqp.purge({ vhost, name }),
      done: (messages) => `Removed ${messages} from queue ${name}.`,
    }),
});

const queueDelete = command({
  usage: "amqp queue delete <name>",
  summary: "Delete a queue with its messages and bindings",
  positionals: nameArgument("queue"),
  options: {
    "if-unused": flag("Only if it has no consumers"),
    "if-empty": flag("Only if it has no ready messages"),
    ...vhostOption,
    ...yesOption,
    ...common,
  },
  examples: [["$0 amqp queue delete orders --if-empty --yes", "without confirmation"]],
  run: ({ vhost, name, yes, ...args }) =>
    change(args, {
      facts: { vhost, deleted: name },
      confirm: {
        question:
          `This deletes queue ${name} in ${vhost} with its messages and waiting dead letters, ` +
          "and cancels its consumers.",
        word: name,
        yes,
      },
      async run(amqp, quire) {
        const letters = await waitingDeadLetters(quire, { vhost, name });
        const messages = await amqp.delete(
          "queue",
          { vhost, name },
          { ifUnused: args["if-unused"], ifEmpty: args["if-empty"] },
        );
        if (letters > 0 && !args["if-empty"])
          printMessage(
            `Warning: ${plural(letters, "dead letter")} still waited for the queue's dead-letter exchange. ` +
              "Refused ones are deleted too.",
          );
        return messages;
      },
      done: (messages) => `Queue ${name} is deleted, with ${messages}.`,
    }),
});

const bindingEnds = {
  source: { type: "string", demandOption: true, describe: "Name of the exchange" },
  destination: { type: "string", demandOption: true, describe: "Name of the queue" },
} as const;

const bindingOptions = {
  key: { type: "string", default: "", describe: "Routing key, or its pattern for a topic exchange" },
  "to-exchange": flag("The destination is an exchange"),
  argument: pairsOption("A condition for a headers exchange"),
  ...vhostOption,
} as const;

const bindingOf = ({
  vhost,
  source,
  destination,
  key,
  argument,
  ...args
}: InferredOptionTypes<typeof bindingEnds & typeof bindingOptions>) =>
  ({
    vhost,
    source,
    destination,
    destinationType: args["to-exchange"] ? "exchange" : "queue",
    routingKey: key,
    arguments: parsePairs("argument", argument),
  }) as const;

const bindingCreate = command({
  usage: "amqp binding create <source> <destination>",
  summary: "Bind a queue or an exchange to an exchange",
  positionals: bindingEnds,
  options: { ...bindingOptions, ...common },
  examples: [
    ["$0 amqp binding create events orders --key order.created", "the queue orders gets the messages with this key"],
  ],
  run(args) {
    const binding = bindingOf(args);
    return change(args, {
      facts: binding,
      run: (amqp) => amqp.declare("binding", binding),
      done: () => `${args.destination} is bound to ${args.source}.`,
    });
  },
});

const bindingDelete = command({
  usage: "amqp binding delete <source> <destination>",
  summary: "Delete a binding",
  positionals: bindingEnds,
  options: { ...bindingOptions, ...common },
  examples: [
    [
      "$0 amqp binding delete events orders --key order.created",
      "the key and the arguments must be those of the binding",
    ],
  ],
  run(args) {
    const binding = bindingOf(args);
    return change(args, {
      facts: { deleted: binding },
      run: async (amqp) => void (await amqp.delete("binding", binding)),
      done: () => "The binding is deleted.",
    });
  },
});

export const amqpChangeCommands = {
  vhost: [vhostCreate, vhostDelete],
  policy: [policySet, policyDelete],
  exchange: [exchangeCreate, exchangeDelete],
  queue: [queueCreate, queuePurge, queueDelete],
  binding: [bindingCreate, bindingDelete],
};
