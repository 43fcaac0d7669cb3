/**
 * The table of all commands. Normally, only the command that runs is loaded, because loading all of them takes as long
 * as starting Node.
 */
import type { CommandModule } from "yargs";
import type { AmqpKind } from "../../client/index.js";
import { commandGroup, nameOf } from "./command.js";
import { withoutMark } from "./operands.js";
import { unknownCommand } from "./usage-errors.js";

/** Loads a command. @param args the words after its name */
type LoadCommand = (args: readonly string[]) => Promise<CommandModule>;
type Commands = Readonly<Record<string, LoadCommand>>;

const topicCommands: Commands = {
  create: async () => (await import("../commands/topic-create.js")).topicCreateCommand,
  list: async () => (await import("../commands/topic-list.js")).topicListCommand,
  describe: async () => (await import("../commands/topic-describe.js")).topicDescribeCommand,
  explain: async () => (await import("../commands/topic-explain.js")).topicExplainCommand,
  update: async () => (await import("../commands/topic-update.js")).topicUpdateCommand,
  "move-leader": async () => (await import("../commands/topic-move-leader.js")).topicMoveLeaderCommand,
  trim: async () => (await import("../commands/topic-trim.js")).topicTrimCommand,
  delete: async () => (await import("../commands/topic-delete.js")).topicDeleteCommand,
};

const groupCommands: Commands = {
  list: async () => (await import("../commands/group-list.js")).groupListCommand,
  describe: async () => (await import("../commands/group-describe.js")).groupDescribeCommand,
  reset: async () => (await import("../commands/group-reset.js")).groupResetCommand,
  delete: async () => (await import("../commands/group-delete.js")).groupDeleteCommand,
};

const deadLetterCommands: Commands = {
  list: async () => (await import("../commands/queue-dead-list.js")).queueDeadListCommand,
  retry: async () => (await import("../commands/queue-dead-retry.js")).queueDeadRetryCommand,
  discard: async () => (await import("../commands/queue-dead-discard.js")).queueDeadDiscardCommand,
};

const queueCommands: Commands = {
  create: async () => (await import("../commands/queue-create.js")).queueCreateCommand,
  list: async () => (await import("../commands/queue-list.js")).queueListCommand,
  describe: async () => (await import("../commands/queue-describe.js")).queueDescribeCommand,
  jobs: async () => (await import("../commands/queue-jobs.js")).queueJobsCommand,
  job: async () => (await import("../commands/queue-job.js")).queueJobCommand,
  events: async () => (await import("../commands/queue-events.js")).queueEventsCommand,
  pause: async () => (await import("../commands/queue-pause.js")).queuePauseCommand,
  resume: async () => (await import("../commands/queue-resume.js")).queueResumeCommand,
  update: async () => (await import("../commands/queue-update.js")).queueUpdateCommand,
  cancel: async () => (await import("../commands/queue-cancel.js")).queueCancelCommand,
  reschedule: async () => (await import("../commands/queue-reschedule.js")).queueRescheduleCommand,
  promote: async () => (await import("../commands/queue-reschedule.js")).queuePromoteCommand,
  drain: async () => (await import("../commands/queue-drain.js")).queueDrainCommand,
  delete: async () => (await import("../commands/queue-delete.js")).queueDeleteCommand,
  dead: async (args) => commandGroup("queue dead", "List, retry and discard dead letters", await load("queue dead", deadLetterCommands, args)),
};

const flowCommands: Commands = {
  send: async () => (await import("../commands/flow-send.js")).flowSendCommand,
  show: async () => (await import("../commands/flow-show.js")).flowShowCommand,
};

const scheduleCommands: Commands = {
  list: async () => (await import("../commands/schedule-list.js")).scheduleListCommand,
  set: async () => (await import("../commands/schedule-set.js")).scheduleSetCommand,
  delete: async () => (await import("../commands/schedule-delete.js")).scheduleDeleteCommand,
};

const schemaCommands: Commands = {
  list: async () => (await import("../commands/schema-list.js")).schemaListCommand,
  show: async () => (await import("../commands/schema-show.js")).schemaShowCommand,
  register: async () => (await import("../commands/schema-register.js")).schemaRegisterCommand,
  check: async () => (await import("../commands/schema-check.js")).schemaCheckCommand,
  compare: async () => (await import("../commands/schema-compare.js")).schemaCompareCommand,
  update: async () => (await import("../commands/schema-update.js")).schemaUpdateCommand,
};

const halfMessageCommands: Commands = {
  list: async () => (await import("../../protocols/rocketmq/tools/half-message-list.js")).halfMessageListCommand,
  commit: async () => (await import("../../protocols/rocketmq/tools/half-message-decide.js")).halfMessageCommitCommand,
  discard: async () => (await import("../../protocols/rocketmq/tools/half-message-decide.js")).halfMessageDiscardCommand,
};

const transactionCommands: Commands = {
  list: async () => (await import("../commands/transaction-list.js")).transactionListCommand,
  abort: async () => (await import("../commands/transaction-abort.js")).transactionAbortCommand,
};

const connectionCommands: Commands = {
  list: async () => (await import("../commands/connection-list.js")).connectionListCommand,
  close: async () => (await import("../commands/connection-close.js")).connectionCloseCommand,
};

const amqpGroup = (kind: AmqpKind, summary: string) => async (): Promise<CommandModule> => {
  const [{ amqpListCommands }, { amqpChangeCommands }] = await Promise.all([
    import("../../protocols/amqp/tools/commands/amqp-list.js"),
    import("../../protocols/amqp/tools/commands/amqp-change.js"),
  ]);
  return commandGroup(`amqp ${kind}`, summary, [amqpListCommands[kind], ...amqpChangeCommands[kind]]);
};

const amqpCommands: Commands = {
  import: async () => (await import("../../protocols/amqp/tools/commands/amqp-import.js")).amqpImportCommand,
  export: async () => (await import("../../protocols/amqp/tools/commands/amqp-export.js")).amqpExportCommand,
  vhost: amqpGroup("vhost", "List, create and delete virtual hosts"),
  queue: amqpGroup("queue", "List, create, purge and delete queues"),
  exchange: amqpGroup("exchange", "List, create and delete exchanges"),
  binding: amqpGroup("binding", "List, create and delete bindings"),
  policy: amqpGroup("policy", "List, set and delete policies"),
};

const mqttCommands: Commands = {
  status: async () => (await import("../../protocols/mqtt/tools/commands/mqtt-sessions.js")).mqttStatusCommand,
  clients: async () => (await import("../../protocols/mqtt/tools/commands/mqtt-sessions.js")).mqttClientsCommand,
  client: async () => (await import("../../protocols/mqtt/tools/commands/mqtt-sessions.js")).mqttClientCommand,
  "delete-session": async () => (await import("../../protocols/mqtt/tools/commands/mqtt-sessions.js")).mqttDeleteSessionCommand,
  groups: async () => (await import("../../protocols/mqtt/tools/commands/mqtt-sessions.js")).mqttGroupsCommand,
  group: async () => (await import("../../protocols/mqtt/tools/commands/mqtt-sessions.js")).mqttGroupCommand,
  retained: async () => (await import("../../protocols/mqtt/tools/commands/mqtt-retained-messages.js")).mqttRetainedCommand,
  message: async () => (await import("../../protocols/mqtt/tools/commands/mqtt-retained-messages.js")).mqttMessageCommand,
  "delete-retained": async () => (await import("../../protocols/mqtt/tools/commands/mqtt-retained-messages.js")).mqttDeleteRetainedCommand,
  mappings: async () => (await import("../../protocols/mqtt/tools/commands/mqtt-mappings.js")).mqttMappingsCommand,
  map: async () => (await import("../../protocols/mqtt/tools/commands/mqtt-mappings.js")).mqttMapCommand,
  unmap: async () => (await import("../../protocols/mqtt/tools/commands/mqtt-mappings.js")).mqttUnmapCommand,
};

const clusterCommands: Commands = {
  status: async () => (await import("../commands/cluster-status.js")).clusterStatusCommand,
  rebalance: async () => (await import("../commands/cluster-rebalance.js")).clusterRebalanceCommand,
  upgrade: async () => (await import("../commands/cluster-upgrade.js")).clusterUpgradeCommand,
};

const brokerCommands: Commands = {
  add: async () => (await import("../commands/broker-add.js")).brokerAddCommand,
  drain: async () => (await import("../commands/broker-drain.js")).brokerDrainCommand,
  resume: async () => (await import("../commands/broker-resume.js")).brokerResumeCommand,
  remove: async () => (await import("../commands/broker-remove.js")).brokerRemoveCommand,
  replace: async () => (await import("../commands/broker-replace.js")).brokerReplaceCommand,
};

const partitionCommands: Commands = {
  move: async () => (await import("../commands/partition-move.js")).partitionMoveCommand,
};

const moveCommands: Commands = {
  list: async () => (await import("../commands/move-list.js")).moveListCommand,
  cancel: async () => (await import("../commands/move-cancel.js")).moveCancelCommand,
  throttle: async () => (await import("../commands/move-throttle.js")).moveThrottleCommand,
};

const certsCommands: Commands = {
  init: async () => (await import("../commands/certs-init.js")).certsInitCommand,
  issue: async () => (await import("../commands/certs-issue.js")).certsIssueCommand,
  list: async () => (await import("../commands/certs-list.js")).certsListCommand,
  renew: async () => (await import("../commands/certs-renew.js")).certsRenewCommand,
  "replace-authority": async () => (await import("../commands/certs-replace-authority.js")).certsReplaceAuthorityCommand,
};

const userCommands: Commands = {
  create: async () => (await import("../commands/user-create.js")).userCreateCommand,
  update: async () => (await import("../commands/user-update.js")).userUpdateCommand,
  delete: async () => (await import("../commands/user-delete.js")).userDeleteCommand,
  list: async () => (await import("../commands/user-list.js")).userListCommand,
};

const tokenCommands: Commands = {
  create: async () => (await import("../commands/token-create.js")).tokenCreateCommand,
  delete: async () => (await import("../commands/token-delete.js")).tokenDeleteCommand,
  list: async () => (await import("../commands/token-list.js")).tokenListCommand,
};

const ruleCommands: Commands = {
  allow: async () => (await import("../commands/rule-allow.js")).ruleAllowCommand,
  deny: async () => (await import("../commands/rule-deny.js")).ruleDenyCommand,
  remove: async () => (await import("../commands/rule-remove.js")).ruleRemoveCommand,
  list: async () => (await import("../commands/rule-list.js")).ruleListCommand,
};

const quotaCommands: Commands = {
  set: async () => (await import("../commands/quota-set.js")).quotaSetCommand,
  delete: async () => (await import("../commands/quota-delete.js")).quotaDeleteCommand,
  list: async () => (await import("../commands/quota-list.js")).quotaListCommand,
};

const recoveryCommands: Commands = {
  survey: async () => (await import("../commands/doctor-survey.js")).doctorSurveyCommand,
  recover: async () => (await import("../commands/doctor-recover.js")).doctorRecoverCommand,
};

/** `quire doctor` is a command itself, and a group only if a word follows it. */
async function doctorCommands(args: readonly string[]): Promise<CommandModule> {
  if (args[0] === undefined || args[0].startsWith("-")) return (await import("../commands/doctor.js")).doctorCommand;
  return commandGroup("doctor", "Recover a cluster that has lost a quorum", await load("doctor", recoveryCommands, args));
}

const backupCommands: Commands = {
  create: async () => (await import("../commands/backup-create.js")).backupCreateCommand,
  list: async () => (await import("../commands/backup-list.js")).backupListCommand,
  verify: async () => (await import("../commands/backup-verify.js")).backupVerifyCommand,
  prune: async () => (await import("../commands/backup-prune.js")).backupPruneCommand,
};

async function benchCommands(): Promise<Commands> {
  const { benchCommands: all } = await import("../commands/bench.js");
  return Object.fromEntries(all.map((each) => [nameOf(each), async () => each]));
}

const commands: Commands = {
  dev: async () => (await import("../commands/dev.js")).devCommand,
  init: async () => (await import("../commands/init.js")).initCommand,
  server: async () => (await import("../commands/server.js")).serverCommand,
  topic: async (args) => commandGroup("topic", "Create, show, change and delete topics", await load("topic", topicCommands, args)),
  produce: async () => (await import("../commands/produce.js")).produceCommand,
  consume: async () => (await import("../commands/consume.js")).consumeCommand,
  group: async (args) => commandGroup("group", "Show, reset and delete consumer groups", await load("group", groupCommands, args)),
  queue: async (args) => commandGroup("queue", "Create, show and change queue groups, their jobs and dead letters", await load("queue", queueCommands, args)),
  flow: async (args) => commandGroup("flow", "Send and show jobs that wait for other jobs", await load("flow", flowCommands, args)),
  schedule: async (args) => commandGroup("schedule", "Show, set and delete repeating jobs", await load("schedule", scheduleCommands, args)),
  schema: async (args) => commandGroup("schema", "Keep schemas, and check their changes", await load("schema", schemaCommands, args)),
  transaction: async (args) => commandGroup("transaction", "Show and abort open transactions", await load("transaction", transactionCommands, args)),
  "half-message": async (args) =>
    commandGroup("half-message", "Show and decide RocketMQ's half messages", await load("half-message", halfMessageCommands, args)),
  amqp: async (args) => commandGroup("amqp", "Import RabbitMQ's definitions; show and change exchanges and queues", await load("amqp", amqpCommands, args)),
  mqtt: async (args) => commandGroup("mqtt", "Manage MQTT sessions, retained messages and mappings", await load("mqtt", mqttCommands, args)),
  connection: async (args) => commandGroup("connection", "Show and close the connections of clients", await load("connection", connectionCommands, args)),
  cluster: async (args) => commandGroup("cluster", "Show and rebalance the cluster, and finish an upgrade", await load("cluster", clusterCommands, args)),
  broker: async (args) => commandGroup("broker", "Add, drain, remove and replace brokers", await load("broker", brokerCommands, args)),
  partition: async (args) => commandGroup("partition", "Move a partition to other brokers", await load("partition", partitionCommands, args)),
  move: async (args) => commandGroup("move", "Show, cancel and throttle the moves of partitions", await load("move", moveCommands, args)),
  export: async () => (await import("../commands/export.js")).exportCommand,
  apply: async () => (await import("../commands/apply.js")).applyCommand,
  mirror: async () => (await import("../commands/mirror.js")).mirrorCommand,
  backup: async (args) => commandGroup("backup", "Make, list, verify and prune backups", await load("backup", backupCommands, args)),
  restore: async () => (await import("../commands/restore.js")).restoreCommand,
  certs: async (args) => commandGroup("certs", "Make and renew the certificates of brokers and users", await load("certs", certsCommands, args)),
  top: async () => (await import("../commands/top.js")).topCommand,
  login: async () => (await import("../commands/login.js")).loginCommand,
  logout: async () => (await import("../commands/logout.js")).logoutCommand,
  whoami: async () => (await import("../commands/whoami.js")).whoamiCommand,
  user: async (args) => commandGroup("user", "Create, change, delete and list users", await load("user", userCommands, args)),
  token: async (args) => commandGroup("token", "Create, revoke and list API tokens", await load("token", tokenCommands, args)),
  rule: async (args) => commandGroup("rule", "Say who may do what", await load("rule", ruleCommands, args)),
  quota: async (args) => commandGroup("quota", "Limit the traffic of users and clients", await load("quota", quotaCommands, args)),
  config: async () => (await import("../commands/config.js")).configCommand,
  doctor: doctorCommands,
  health: async () => (await import("../commands/health.js")).healthCommand,
  bench: async (args) => commandGroup("bench", "Measure a cluster", await load("bench", await benchCommands(), args)),
};

export const commandNames: readonly string[] = Object.keys(commands);

/**
 * Loads the command with which `args` begins. If `args` begins with no command, loads all commands, because the help
 * text lists them, and because a command may follow an option.
 *
 * @throws QuireError INVALID_FIELD for an unknown command without `--help`
 */
export const loadCommands = (args: readonly string[]): Promise<CommandModule[]> => load("", commands, args);

async function load(group: string, among: Commands, [word = "", ...rest]: readonly string[]): Promise<CommandModule[]> {
  const name = withoutMark(word);
  const found = Object.hasOwn(among, name) ? among[name] : undefined;
  if (found !== undefined) return [await found(rest)];
  // The version needs no command, and loading all of them would take most of its time.
  if (name === "--version" && rest.length === 0) return [];
  const isCommand = name !== "" && !name.startsWith("-");
  if (isCommand && !rest.includes("--help") && !rest.includes("-h")) throw unknownCommand(group, name, Object.keys(among));
  return await Promise.all(Object.values(among).map((each) => each([])));
}
