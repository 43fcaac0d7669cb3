/**
 * The table of all commands. Normally, only the command that runs is loaded, because loading all of them takes as long
 * as starting Node.
 */

import type { CommandModule } from "yargs";
import { protocolCommands } from "../../installed/commands.js";
import { commandGroup, nameOf } from "./command.js";
import { type Commands, lazyGroup, load } from "./command-table.js";

const topicCommands: Commands = {
  create: async () => (await import("../commands/topic-create.js")).topicCreateCommand,
  list: async () => (await import("../commands/topic-list.js")).topicListCommand,
  describe: async () => (await import("../commands/topic-describe.js")).topicDescribeCommand,
  explain: async () => (await import("../commands/topic-explain.js")).topicExplainCommand,
  update: async () => (await import("../commands/topic-update.js")).topicUpdateCommand,
  "move-leader": async () => (await import("../commands/topic-move-leader.js")).topicMoveLeaderCommand,
  promote: async () => (await import("../commands/topic-promote.js")).topicPromoteCommand,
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
  dead: lazyGroup("queue dead", "List, retry and discard dead letters", deadLetterCommands),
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

const transactionCommands: Commands = {
  list: async () => (await import("../commands/transaction-list.js")).transactionListCommand,
  abort: async () => (await import("../commands/transaction-abort.js")).transactionAbortCommand,
};

const connectionCommands: Commands = {
  list: async () => (await import("../commands/connection-list.js")).connectionListCommand,
  close: async () => (await import("../commands/connection-close.js")).connectionCloseCommand,
};

const clusterCommands: Commands = {
  status: async () => (await import("../commands/cluster-status.js")).clusterStatusCommand,
  rebalance: async () => (await import("../commands/cluster-rebalance.js")).clusterRebalanceCommand,
  upgrade: async () => (await import("../commands/cluster-upgrade.js")).clusterUpgradeCommand,
  compatibility: async () => (await import("../commands/cluster-compatibility.js")).clusterCompatibilityCommand,
};

const brokerCommands: Commands = {
  add: async () => (await import("../commands/broker-add.js")).brokerAddCommand,
  drain: async () => (await import("../commands/broker-drain.js")).brokerDrainCommand,
  resume: async () => (await import("../commands/broker-resume.js")).brokerResumeCommand,
  remove: async () => (await import("../commands/broker-remove.js")).brokerRemoveCommand,
  replace: async () => (await import("../commands/broker-replace.js")).brokerReplaceCommand,
};

const machineCommands: Commands = {
  drain: async () => (await import("../commands/machine-drain.js")).machineDrainCommand,
  resume: async () => (await import("../commands/machine-drain.js")).machineResumeCommand,
  remove: async () => (await import("../commands/machine-remove.js")).machineRemoveCommand,
  replace: async () => (await import("../commands/machine-remove.js")).machineReplaceCommand,
};

const partitionCommands: Commands = {
  move: async () => (await import("../commands/partition-move.js")).partitionMoveCommand,
};

const moveCommands: Commands = {
  list: async () => (await import("../commands/move-list.js")).moveListCommand,
  cancel: async () => (await import("../commands/move-cancel.js")).moveCancelCommand,
  throttle: async () => (await import("../commands/move-throttle.js")).moveThrottleCommand,
};

const verifyCommands: Commands = {
  start: async () => (await import("../commands/verify-start.js")).verifyStartCommand,
  status: async () => (await import("../commands/verify-status.js")).verifyStatusCommand,
};

const certsCommands: Commands = {
  init: async () => (await import("../commands/certs-init.js")).certsInitCommand,
  issue: async () => (await import("../commands/certs-issue.js")).certsIssueCommand,
  list: async () => (await import("../commands/certs-list.js")).certsListCommand,
  renew: async () => (await import("../commands/certs-renew.js")).certsRenewCommand,
  "replace-authority": async () =>
    (await import("../commands/certs-replace-authority.js")).certsReplaceAuthorityCommand,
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
  "lost-records": async () => (await import("../commands/doctor-lost-records.js")).doctorLostRecordsCommand,
};

/** `quire doctor` is a command itself, and a group only if a word follows it. */
async function doctorCommands(args: readonly string[]): Promise<CommandModule> {
  if (args[0] === undefined || args[0].startsWith("-")) return (await import("../commands/doctor.js")).doctorCommand;
  return commandGroup(
    "doctor",
    "Recover a cluster that has lost a quorum or records",
    await load("doctor", recoveryCommands, args),
  );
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
  topic: lazyGroup("topic", "Create, show, change and delete topics", topicCommands),
  produce: async () => (await import("../commands/produce.js")).produceCommand,
  consume: async () => (await import("../commands/consume.js")).consumeCommand,
  group: lazyGroup("group", "Show, reset and delete consumer groups", groupCommands),
  queue: lazyGroup("queue", "Create, show and change queue groups, their jobs and dead letters", queueCommands),
  flow: lazyGroup("flow", "Send and show jobs that wait for other jobs", flowCommands),
  schedule: lazyGroup("schedule", "Show, set and delete repeating jobs", scheduleCommands),
  schema: lazyGroup("schema", "Keep schemas, and check their changes", schemaCommands),
  transaction: lazyGroup("transaction", "Show and abort open transactions", transactionCommands),
  ...protocolCommands,
  connection: lazyGroup("connection", "Show and close the connections of clients", connectionCommands),
  cluster: lazyGroup("cluster", "Show and rebalance the cluster, and finish an upgrade", clusterCommands),
  broker: lazyGroup("broker", "Add, drain, remove and replace brokers", brokerCommands),
  machine: lazyGroup("machine", "Drain, remove and replace all brokers of a machine", machineCommands),
  partition: lazyGroup("partition", "Move a partition to other brokers", partitionCommands),
  move: lazyGroup("move", "Show, cancel and throttle the moves of partitions", moveCommands),
  verify: lazyGroup("verify", "Check all stored data for damage, and repair it", verifyCommands),
  export: async () => (await import("../commands/export.js")).exportCommand,
  apply: async () => (await import("../commands/apply.js")).applyCommand,
  mirror: async () => (await import("../commands/mirror.js")).mirrorCommand,
  backup: lazyGroup("backup", "Make, list, verify and prune backups", backupCommands),
  restore: async () => (await import("../commands/restore.js")).restoreCommand,
  certs: lazyGroup("certs", "Make and renew the certificates of brokers and users", certsCommands),
  top: async () => (await import("../commands/top.js")).topCommand,
  login: async () => (await import("../commands/login.js")).loginCommand,
  logout: async () => (await import("../commands/logout.js")).logoutCommand,
  whoami: async () => (await import("../commands/whoami.js")).whoamiCommand,
  user: lazyGroup("user", "Create, change, delete and list users", userCommands),
  token: lazyGroup("token", "Create, revoke and list API tokens", tokenCommands),
  rule: lazyGroup("rule", "Say who may do what", ruleCommands),
  quota: lazyGroup("quota", "Limit the traffic of users and clients", quotaCommands),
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
