/**
 * The table of all commands. Normally, only the command that runs is loaded, because loading all of them takes as long
 * as starting Node.
 */

import type { CommandModule } from "yargs";
import { protocolCommands } from "../../installed/commands.ts";
import { commandGroup, nameOf } from "./command.ts";
import { type Commands, lazyGroup, load } from "./command-table.ts";

const topicCommands: Commands = {
  create: async () => (await import("../commands/topic-create.ts")).topicCreateCommand,
  list: async () => (await import("../commands/topic-list.ts")).topicListCommand,
  describe: async () => (await import("../commands/topic-describe.ts")).topicDescribeCommand,
  explain: async () => (await import("../commands/topic-explain.ts")).topicExplainCommand,
  update: async () => (await import("../commands/topic-update.ts")).topicUpdateCommand,
  "move-leader": async () => (await import("../commands/topic-move-leader.ts")).topicMoveLeaderCommand,
  promote: async () => (await import("../commands/topic-promote.ts")).topicPromoteCommand,
  trim: async () => (await import("../commands/topic-trim.ts")).topicTrimCommand,
  delete: async () => (await import("../commands/topic-delete.ts")).topicDeleteCommand,
};

const groupCommands: Commands = {
  list: async () => (await import("../commands/group-list.ts")).groupListCommand,
  describe: async () => (await import("../commands/group-describe.ts")).groupDescribeCommand,
  reset: async () => (await import("../commands/group-reset.ts")).groupResetCommand,
  delete: async () => (await import("../commands/group-delete.ts")).groupDeleteCommand,
};

const deadLetterCommands: Commands = {
  list: async () => (await import("../commands/queue-dead-list.ts")).queueDeadListCommand,
  retry: async () => (await import("../commands/queue-dead-retry.ts")).queueDeadRetryCommand,
  discard: async () => (await import("../commands/queue-dead-discard.ts")).queueDeadDiscardCommand,
};

const queueCommands: Commands = {
  create: async () => (await import("../commands/queue-create.ts")).queueCreateCommand,
  list: async () => (await import("../commands/queue-list.ts")).queueListCommand,
  describe: async () => (await import("../commands/queue-describe.ts")).queueDescribeCommand,
  jobs: async () => (await import("../commands/queue-jobs.ts")).queueJobsCommand,
  job: async () => (await import("../commands/queue-job.ts")).queueJobCommand,
  events: async () => (await import("../commands/queue-events.ts")).queueEventsCommand,
  pause: async () => (await import("../commands/queue-pause.ts")).queuePauseCommand,
  resume: async () => (await import("../commands/queue-resume.ts")).queueResumeCommand,
  update: async () => (await import("../commands/queue-update.ts")).queueUpdateCommand,
  cancel: async () => (await import("../commands/queue-cancel.ts")).queueCancelCommand,
  reschedule: async () => (await import("../commands/queue-reschedule.ts")).queueRescheduleCommand,
  promote: async () => (await import("../commands/queue-reschedule.ts")).queuePromoteCommand,
  drain: async () => (await import("../commands/queue-drain.ts")).queueDrainCommand,
  delete: async () => (await import("../commands/queue-delete.ts")).queueDeleteCommand,
  dead: lazyGroup("queue dead", "List, retry and discard dead letters", deadLetterCommands),
};

const flowCommands: Commands = {
  send: async () => (await import("../commands/flow-send.ts")).flowSendCommand,
  show: async () => (await import("../commands/flow-show.ts")).flowShowCommand,
};

const scheduleCommands: Commands = {
  list: async () => (await import("../commands/schedule-list.ts")).scheduleListCommand,
  set: async () => (await import("../commands/schedule-set.ts")).scheduleSetCommand,
  delete: async () => (await import("../commands/schedule-delete.ts")).scheduleDeleteCommand,
};

const schemaCommands: Commands = {
  list: async () => (await import("../commands/schema-list.ts")).schemaListCommand,
  show: async () => (await import("../commands/schema-show.ts")).schemaShowCommand,
  register: async () => (await import("../commands/schema-register.ts")).schemaRegisterCommand,
  check: async () => (await import("../commands/schema-check.ts")).schemaCheckCommand,
  compare: async () => (await import("../commands/schema-compare.ts")).schemaCompareCommand,
  update: async () => (await import("../commands/schema-update.ts")).schemaUpdateCommand,
};

const transactionCommands: Commands = {
  list: async () => (await import("../commands/transaction-list.ts")).transactionListCommand,
  abort: async () => (await import("../commands/transaction-abort.ts")).transactionAbortCommand,
};

const connectionCommands: Commands = {
  list: async () => (await import("../commands/connection-list.ts")).connectionListCommand,
  close: async () => (await import("../commands/connection-close.ts")).connectionCloseCommand,
};

const clusterCommands: Commands = {
  status: async () => (await import("../commands/cluster-status.ts")).clusterStatusCommand,
  rebalance: async () => (await import("../commands/cluster-rebalance.ts")).clusterRebalanceCommand,
  upgrade: async () => (await import("../commands/cluster-upgrade.ts")).clusterUpgradeCommand,
};

const brokerCommands: Commands = {
  add: async () => (await import("../commands/broker-add.ts")).brokerAddCommand,
  drain: async () => (await import("../commands/broker-drain.ts")).brokerDrainCommand,
  resume: async () => (await import("../commands/broker-resume.ts")).brokerResumeCommand,
  remove: async () => (await import("../commands/broker-remove.ts")).brokerRemoveCommand,
  replace: async () => (await import("../commands/broker-replace.ts")).brokerReplaceCommand,
};

const machineCommands: Commands = {
  drain: async () => (await import("../commands/machine-drain.ts")).machineDrainCommand,
  resume: async () => (await import("../commands/machine-drain.ts")).machineResumeCommand,
  remove: async () => (await import("../commands/machine-remove.ts")).machineRemoveCommand,
  replace: async () => (await import("../commands/machine-remove.ts")).machineReplaceCommand,
};

const partitionCommands: Commands = {
  move: async () => (await import("../commands/partition-move.ts")).partitionMoveCommand,
};

const moveCommands: Commands = {
  list: async () => (await import("../commands/move-list.ts")).moveListCommand,
  cancel: async () => (await import("../commands/move-cancel.ts")).moveCancelCommand,
  throttle: async () => (await import("../commands/move-throttle.ts")).moveThrottleCommand,
};

const verifyCommands: Commands = {
  start: async () => (await import("../commands/verify-start.ts")).verifyStartCommand,
  status: async () => (await import("../commands/verify-status.ts")).verifyStatusCommand,
};

const certsCommands: Commands = {
  init: async () => (await import("../commands/certs-init.ts")).certsInitCommand,
  issue: async () => (await import("../commands/certs-issue.ts")).certsIssueCommand,
  list: async () => (await import("../commands/certs-list.ts")).certsListCommand,
  renew: async () => (await import("../commands/certs-renew.ts")).certsRenewCommand,
  "replace-authority": async () =>
    (await import("../commands/certs-replace-authority.ts")).certsReplaceAuthorityCommand,
};

const userCommands: Commands = {
  create: async () => (await import("../commands/user-create.ts")).userCreateCommand,
  update: async () => (await import("../commands/user-update.ts")).userUpdateCommand,
  delete: async () => (await import("../commands/user-delete.ts")).userDeleteCommand,
  list: async () => (await import("../commands/user-list.ts")).userListCommand,
};

const tokenCommands: Commands = {
  create: async () => (await import("../commands/token-create.ts")).tokenCreateCommand,
  delete: async () => (await import("../commands/token-delete.ts")).tokenDeleteCommand,
  list: async () => (await import("../commands/token-list.ts")).tokenListCommand,
};

const ruleCommands: Commands = {
  allow: async () => (await import("../commands/rule-allow.ts")).ruleAllowCommand,
  deny: async () => (await import("../commands/rule-deny.ts")).ruleDenyCommand,
  remove: async () => (await import("../commands/rule-remove.ts")).ruleRemoveCommand,
  list: async () => (await import("../commands/rule-list.ts")).ruleListCommand,
};

const quotaCommands: Commands = {
  set: async () => (await import("../commands/quota-set.ts")).quotaSetCommand,
  delete: async () => (await import("../commands/quota-delete.ts")).quotaDeleteCommand,
  list: async () => (await import("../commands/quota-list.ts")).quotaListCommand,
};

const recoveryCommands: Commands = {
  survey: async () => (await import("../commands/doctor-survey.ts")).doctorSurveyCommand,
  recover: async () => (await import("../commands/doctor-recover.ts")).doctorRecoverCommand,
  "lost-records": async () => (await import("../commands/doctor-lost-records.ts")).doctorLostRecordsCommand,
};

/** `quire doctor` is a command itself, and a group only if a word follows it. */
async function doctorCommands(args: readonly string[]): Promise<CommandModule> {
  if (args[0] === undefined || args[0].startsWith("-")) return (await import("../commands/doctor.ts")).doctorCommand;
  return commandGroup(
    "doctor",
    "Recover a cluster that has lost a quorum or records",
    await load("doctor", recoveryCommands, args),
  );
}

const backupCommands: Commands = {
  create: async () => (await import("../commands/backup-create.ts")).backupCreateCommand,
  list: async () => (await import("../commands/backup-list.ts")).backupListCommand,
  verify: async () => (await import("../commands/backup-verify.ts")).backupVerifyCommand,
  prune: async () => (await import("../commands/backup-prune.ts")).backupPruneCommand,
};

async function benchCommands(): Promise<Commands> {
  const { benchCommands: all } = await import("../commands/bench.ts");
  return Object.fromEntries(all.map((each) => [nameOf(each), async () => each]));
}

const commands: Commands = {
  dev: async () => (await import("../commands/dev.ts")).devCommand,
  init: async () => (await import("../commands/init.ts")).initCommand,
  server: async () => (await import("../commands/server.ts")).serverCommand,
  topic: lazyGroup("topic", "Create, show, change and delete topics", topicCommands),
  produce: async () => (await import("../commands/produce.ts")).produceCommand,
  consume: async () => (await import("../commands/consume.ts")).consumeCommand,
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
  export: async () => (await import("../commands/export.ts")).exportCommand,
  apply: async () => (await import("../commands/apply.ts")).applyCommand,
  mirror: async () => (await import("../commands/mirror.ts")).mirrorCommand,
  backup: lazyGroup("backup", "Make, list, verify and prune backups", backupCommands),
  restore: async () => (await import("../commands/restore.ts")).restoreCommand,
  certs: lazyGroup("certs", "Make and renew the certificates of brokers and users", certsCommands),
  top: async () => (await import("../commands/top.ts")).topCommand,
  login: async () => (await import("../commands/login.ts")).loginCommand,
  logout: async () => (await import("../commands/logout.ts")).logoutCommand,
  whoami: async () => (await import("../commands/whoami.ts")).whoamiCommand,
  user: lazyGroup("user", "Create, change, delete and list users", userCommands),
  token: lazyGroup("token", "Create, revoke and list API tokens", tokenCommands),
  rule: lazyGroup("rule", "Say who may do what", ruleCommands),
  quota: lazyGroup("quota", "Limit the traffic of users and clients", quotaCommands),
  config: async () => (await import("../commands/config.ts")).configCommand,
  doctor: doctorCommands,
  health: async () => (await import("../commands/health.ts")).healthCommand,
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
