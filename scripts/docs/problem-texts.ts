/** The manual's explanation of each kind of problem. */
import type { ProblemKind } from "../../src/server/statistics/problems/problem.ts";

interface ProblemText {
  readonly meaning: string;
  readonly firstStep: string;
}

export const PROBLEM_TEXTS: Readonly<Record<ProblemKind, ProblemText>> = {
  CONTROLLER_MISSING: {
    meaning:
      "All brokers are up, but there has been no controller for 5 seconds. Topics cannot change, and consumers " +
      "cannot join groups.",
    firstStep: "Look for errors in the broker logs.",
  },
  PARTITIONS_LEADERLESS: {
    meaning: "All brokers are up, but partitions have had no leader for 5 seconds, and accept no records.",
    firstStep:
      "Find their brokers with `quire topic describe TOPIC`, or `quire cluster status` for coordinators, and read " +
      "their logs. See [Damage](docs/operate/disasters.md#damage).",
  },
  DISK_FAILING: {
    meaning:
      "A write or sync has failed. The broker hands over its leaderships, and reopens its data folder when the disk " +
      "writes again.",
    firstStep: "Read the kernel's log (`dmesg`), and repair or replace the disk.",
  },
  DISK_HUNG: {
    meaning:
      "A read, write or sync has not ended within `disk.hungAfterMs`. The broker hands over its leaderships until " +
      "the disk has been well for 10 seconds.",
    firstStep: "Check whether the volume is attached, throttled or overloaded, and read the kernel's log (`dmesg`).",
  },
  DISK_FULL: {
    meaning: "Less than `disk.reserveBytes` is free, so the broker refuses records and hands over its leaderships.",
    firstStep: "Trim the largest topic with the command shown, or enlarge the disk.",
  },
  CERTIFICATE_EXPIRED: {
    meaning: "A broker certificate or a trusted authority has expired. New connections fail.",
    firstStep: "[Renew it](docs/operate/install.md#certificates), and copy the files to the brokers.",
  },
  BROKER_DOWN: {
    meaning:
      "A broker has exited or is hanging, or no other broker reaches it. The problem names the partitions that are " +
      "stopped or at risk.",
    firstStep:
      "Start it, or check its network. If it [does not start](docs/operate/disasters.md#a-broker-does-not-start), " +
      "read the end of its log. If it is lost, [replace it](docs/operate/scaling.md#replace-a-broker).",
  },
  BROKER_SILENT: {
    meaning: "A connected broker has not answered for 3 seconds.",
    firstStep: "Check its CPU, memory and disk. Restart it if it does not recover.",
  },
  LINK_BROKEN: {
    meaning:
      "Two brokers run, but have not been connected for 3 seconds. Neither gets the records of the partitions that " +
      "the other leads, so one more failure can stop these partitions.",
    firstStep: "Check the network and the firewall between the addresses shown. Stop no broker meanwhile.",
  },
  DATA_DAMAGED: {
    meaning:
      "The [verification](docs/operate/verification.md) has found a damaged file that the broker could not repair " +
      "yet. The problem names the file, its offsets and the obstacle.",
    firstStep: "Start the brokers with the other replicas, and check the disk. The broker keeps trying.",
  },
  RECORDS_LOST: {
    meaning:
      "A data folder [went back in time](docs/operate/disasters.md#records-are-lost), and no other replica had its " +
      "records at that moment. The problem names the partitions and offsets.",
    firstStep:
      "Save the records with `quire doctor lost-records FOLDER`, send them again, and delete the folder that it names.",
  },
  STORE_DAMAGED: {
    meaning:
      "An object of a [tiered topic](docs/operate/tiered-storage.md) is missing or damaged. The problem names the " +
      "object and its offsets.",
    firstStep:
      "A broker that still has the records repairs the object. Otherwise, restore it from an earlier version or a " +
      "copy of the bucket.",
  },
  STORE_MISSING: {
    meaning: "A broker without `tiering.store` leads a tiered partition.",
    firstStep: "Give it the same `tiering.store` as the other brokers, and restart it.",
  },
  STORE_FAILING: {
    meaning: "Uploads have failed for 15 seconds, or all recent requests to the object store have failed.",
    firstStep: "Run `quire doctor` with the broker's settings, before the disks fill.",
  },
  STORE_BEHIND: {
    meaning: "Records have been waiting for upload 10 minutes longer than `tiering.uploadAfterMs`.",
    firstStep: "Check the bandwidth to the store, and look for open transactions.",
  },
  BROKER_SLOW: {
    meaning:
      "For 12 seconds, a broker's event loop delay or write time has been four times that of the others. Clears " +
      "after about 20 seconds.",
    firstStep: "Look for other programs on its machine, and compare its sync times with the others.",
  },
  DISK_FULL_SOON: {
    meaning:
      "A disk will fill within 24 hours at its recent rate. To ignore bursts, the forecast must hold for up to 5 " +
      "minutes.",
    firstStep:
      "Limit the size of the topic named, enlarge the disk, or [add a " +
      "broker](docs/operate/scaling.md#disks-that-fill-up).",
  },
  REBUILD_BLOCKED: {
    meaning: "A broker is down, and its replicas [cannot be rebuilt](docs/reference/scaling.md#rebuilds) elsewhere.",
    firstStep: "Start the broker, or remove the obstacle that the problem names.",
  },
  BROKER_ABSENT: {
    meaning:
      "A broker is down. The problem says when [its replicas are rebuilt](docs/operate/scaling.md#rebuild-a-lost-broker-automatically), " +
      "or how far that has got.",
    firstStep: "Start the broker. Drain it if it is down for maintenance, and remove it if it will not return.",
  },
  REPLICAS_INCOMPLETE: {
    meaning: "A broker is catching up after an outage, or has been missing records for 15 seconds.",
    firstStep: "Do not restart another broker until `quire cluster status --wait` returns.",
  },
  REPLICAS_SHARE_MACHINE: {
    meaning: "Partitions have several replicas on one [machine](docs/operate/scaling.md#use-every-core-of-a-machine).",
    firstStep: "Run `quire cluster rebalance`. With more replicas than machines, add machines or reduce the replicas.",
  },
  CERTIFICATE_EXPIRING: {
    meaning: "A broker certificate or a trusted authority expires within 30 days.",
    firstStep: "[Renew it](docs/operate/install.md#certificates), and copy the files to the brokers.",
  },
  VERIFICATION_OVERDUE: {
    meaning: "A broker has not finished reading its stored data for twice `verify.periodMs` and an hour.",
    firstStep: "Run `quire verify status`. Raise `verify.bytesPerSecond` if the cycle is too slow.",
  },
  GROWTH_STUCK: {
    meaning: "Partitions were added with `--keep-order` 10 seconds ago, and some of them do not accept records yet.",
    firstStep:
      "Run `quire topic describe`, and start the brokers of the leaderless partitions. The growth then continues " +
      "automatically.",
  },
  TRANSACTION_BLOCKS_READERS: {
    meaning: "A transaction has been open for 20 seconds, and other producers' records are waiting behind it.",
    firstStep: "Find its program with `quire transaction list`, or end it with `quire transaction abort`.",
  },
  GROUP_STUCK: {
    meaning: "A consumer has spent 30 seconds on one record. The problem names both.",
    firstStep:
      "Read the consumer's log and the record. To skip it, stop the consumers and reset the offsets in the console.",
  },
  GROUP_BEHIND: {
    meaning:
      "A group's oldest unprocessed record is over 30 seconds old, and it processes less than 95 % of what arrives.",
    firstStep:
      "Follow the [remedy shown](docs/operate/monitoring.md#a-group-falls-behind): more consumers, more " +
      "partitions, a queue group, or different keys.",
  },
  GROUP_UNCONSUMED: {
    meaning: "Records have waited for a minute in partitions that no member reads.",
    firstStep: "Start the consumers. After a day, the remedy also suggests deleting the group.",
  },
  ROUTE_SUSPENDED: {
    meaning:
      "In the last five minutes, a binding, an alternate exchange, a dead-letter route or a schedule was refused, " +
      "because its [authors](docs/reference/security.md#routes-and-their-authors) lack a permission.",
    firstStep: "Restore the permission, declare the route again as a user who has it, or delete the route.",
  },
  CLIENT_STUCK: {
    meaning:
      "A client of Kafka, AMQP, MQTT or RocketMQ has repeated a request for 10 seconds that cannot succeed, such " +
      "as one for a missing topic, or a message that closes its connection. Many clients do not report this.",
    firstStep: "Follow the remedy of the problem. It ends about a minute after the last attempt.",
  },
  SCHEDULE_HELD: {
    meaning:
      "A leader cannot interpret a [schedule](docs/build/jobs.md#schedules), usually because its Node lacks " +
      "the time zone. Or one unfinished job has held back a schedule with `overlap` for an hour.",
    firstStep: "Upgrade Node on that broker, or change the schedule. For a job, start a worker or cancel it.",
  },
  QUEUE_ABANDONED: {
    meaning:
      "Jobs have had no worker for a fifth of the time after which the group is " +
      "[abandoned](docs/reference/jobs.md#abandoned-groups).",
    firstStep:
      "Start the workers, keep the jobs with `quire queue update GROUP --abandon-after 0`, or delete the group.",
  },
  QUEUE_FULL: {
    meaning:
      "A partition has started no new jobs for 10 seconds, because [too many](docs/reference/jobs.md#limits) have " +
      "failed or are running.",
    firstStep: "Read the errors with `quire queue jobs GROUP --state retrying`, and fix their cause.",
  },
  QUEUE_NO_WORKER: {
    meaning: "Jobs of an unpaused group have waited for a minute without a worker.",
    firstStep: "Start the workers. After a day, the remedy also suggests deleting the group.",
  },
  QUEUE_KEYS_HELD: {
    meaning: "Dead letters are blocking later jobs with the same keys.",
    firstStep: "Read the errors with `quire queue dead list GROUP`, then retry or discard the dead letters.",
  },
  QUEUE_BEHIND: {
    meaning:
      "A job has waited for 5 minutes, although the group has workers, is not paused, and has none of the four " +
      "queue problems above.",
    firstStep: "Look for hung jobs. Start more workers, or raise the group's limits.",
  },
  QUEUE_DEAD_LETTERS: {
    meaning: "The group has dead letters, at least one of them from the last 15 minutes.",
    firstStep: "Read the errors with `quire queue dead list GROUP`, fix their cause, and retry.",
  },
  DELAYED_MESSAGES_STUCK: {
    meaning:
      "A topic has refused its [delayed messages](docs/reference/rocketmq.md#delays) for 10 seconds, or they are " +
      "long overdue, for example in a mirror's copy. No message is lost.",
    firstStep:
      "Fix the cause that the problem names. After a [failover](docs/operate/mirror.md#fail-over), run `quire topic promote`.",
  },
  HALF_MESSAGES_DEAD: {
    meaning:
      "A topic has [half messages](docs/operate/monitoring.md#half-messages) that are still undecided after the " +
      "last check.",
    firstStep: "Run `quire half-message list TOPIC --state dead`, then commit or discard each.",
  },
  MQTT_OUTBOX_STUCK: {
    meaning: "A will or a QoS 2 message has waited 30 seconds to be written to its topic.",
    firstStep: "Check that the topics listed by `quire mqtt mappings` have leaders, enough replicas and disk space.",
  },
  MQTT_COORDINATOR_FULL: {
    meaning: "A coordinator has used 80 % of its capacity. At 100 %, it refuses new sessions and subscriptions.",
    firstStep:
      "Delete unused sessions, which `quire mqtt clients --state offline` lists, and lower `mqtt.sessionExpiryMsMax`.",
  },
  MQTT_MESSAGES_LOST: {
    meaning:
      "Messages were dropped in the last 15 minutes, other than at the request of a client, an administrator or a " +
      "rule.",
    firstStep: "Follow the remedy shown, which depends on the reason.",
  },
  BROKER_INSECURE: {
    meaning: "A broker listens beyond loopback without requiring both TLS and logins.",
    firstStep: "[Secure the cluster](docs/operate/security.md#secure-a-running-cluster).",
  },
};
