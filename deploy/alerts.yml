# Alerts for clusters of Quire. Prometheus loads this file through `rule_files` in prometheus.yml.
#
# severity: critical means that something does not work, or that one more failure stops it. warning means that something will stop working, or falls behind.
# An alert without `for` fires as soon as Prometheus sees its cause. Others wait until it cannot be an election or a planned restart.
# All alerts end as soon as their cause is gone.

groups:
  # The rules that record something add up what the brokers export, so that dashboards read one time series instead of one for each broker.
  - name: quire-topics
    interval: 5s
    rules:
      - record: topic:quire_topic_received_records:rate1m
        expr: sum by (cluster, topic) (rate(quire_topic_received_records_total[1m]))
      - record: topic:quire_topic_received_bytes:rate1m
        expr: sum by (cluster, topic) (rate(quire_topic_received_bytes_total[1m]))
      - record: topic:quire_topic_sent_records:rate1m
        expr: sum by (cluster, topic) (rate(quire_topic_sent_records_total[1m]))
      - record: topic:quire_topic_sent_bytes:rate1m
        expr: sum by (cluster, topic) (rate(quire_topic_sent_bytes_total[1m]))

  - name: quire-cluster
    interval: 1s
    rules:
      # The other brokers tell a dead broker from one whose metrics cannot be reached.
      - alert: QuireBrokerDown
        expr: up{job="quire"} == 0 unless on (cluster) max by (cluster) (quire_brokers - quire_brokers_connected) == 0
        labels:
          severity: critical
        annotations:
          summary: Broker {{ $labels.instance }} is down
          cause: The process has exited or hangs, or its machine or network is down.
          effect: Its partitions go on with the other replicas. Partitions that lose one more broker may stop.
          first_step: Start the broker again. If it does not start, the end of its log says why.

      - alert: QuireMetricsMissing
        expr: up{job="quire"} == 0 and on (cluster) max by (cluster) (quire_brokers - quire_brokers_connected) == 0
        for: 30s
        labels:
          severity: warning
        annotations:
          summary: Prometheus gets no metrics from {{ $labels.instance }}, although the broker runs
          cause: The broker listens on another address (`http.listen`), a firewall blocks it, or the broker is too busy to answer in time.
          effect: Alerts and dashboards know nothing about this broker and the partitions that it leads.
          first_step: Compare the address in prometheus.yml with `quire config` on the machine of the broker.

      - alert: QuireBrokersDisconnected
        expr: quire_brokers - quire_brokers_connected > on (cluster) group_left () sum by (cluster) (1 - up{job="quire"})
        for: 10s
        labels:
          severity: critical
        annotations:
          summary: "Broker {{ $labels.instance }} does not reach all others (missing: {{ $value }})"
          cause: A link between brokers is broken, or a broker that Prometheus does not watch is down.
          effect: Replicas that do not reach their leader fall behind. A partition stops if its leader reaches too few of them.
          first_step: Run `quire cluster status`, which names the link or the broker, and check the connections to the `peerListen` ports.

      # Only the brokers with the most links count, because a broker does not see the leaders behind a broken link.
      - alert: QuirePartitionsLeaderless
        expr: |
          max by (cluster) (
            quire_partitions_leaderless
              unless on (cluster, instance) quire_brokers_connected < on (cluster) group_left () max by (cluster) (quire_brokers_connected)
          ) > 0
        for: 10s
        labels:
          severity: critical
        annotations:
          summary: "{{ $value }} partitions have no leader"
          cause: Too many of their brokers are down for an election.
          effect: These partitions accept no records, and consumers wait.
          first_step: Run `quire cluster status`, and start the brokers that it shows as down.

      - alert: QuireNoController
        expr: sum by (cluster) (quire_controller) == 0
        for: 10s
        labels:
          severity: critical
        annotations:
          summary: The cluster has no controller
          cause: Too few brokers reach each other to elect a controller.
          effect: Topics cannot be created or changed, and brokers cannot join.
          first_step: Run `quire cluster status`, and start the brokers that it shows as down.

      - alert: QuirePartitionsUnderReplicated
        expr: sum by (cluster) (quire_partitions_under_replicated) > 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value }} partitions have a replica that is down or lacks records"
          cause: A broker is down, is still catching up, or is too slow to keep up.
          effect: Another failure may stop these partitions.
          first_step: Run `quire cluster status`, which names the brokers and replicas. Restart no other broker before `quire cluster status --wait` returns.

      - alert: QuireRebuildBlocked
        expr: max by (cluster, broker) (quire_rebuild_phase{phase="blocked"}) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The replicas of broker {{ $labels.broker }} cannot be rebuilt
          cause: Several machines are down, no machine or disk is spare, or partitions have no quorum.
          effect: Its partitions lack a replica until somebody acts.
          first_step: Run `quire cluster status`, which names the obstacle and the remedy.

      # The second part finds replicas that failed before Prometheus first saw the broker. A time series that only a failed scrape has interrupted is not new.
      - alert: QuireReplicaFailed
        expr: |
          increase(quire_replicas_failed_total[15m]) > 0
            or (quire_replicas_failed_total unless quire_replicas_failed_total offset 15m) > 0
              unless on (cluster, instance) (up{job="quire"} offset 15m == 0 and process_start_time_seconds < time() - 900)
        labels:
          severity: critical
        annotations:
          summary: Replicas of broker {{ $labels.instance }} stopped because of an error
          cause: Usually a disk that refuses writes or returns damaged data.
          effect: The partitions go on with their other replicas. The broker repairs damaged logs and recovers from failed writes by itself; other replicas stay stopped until it restarts.
          first_step: Look for errors in the broker's log, and check its disk. A broker continues by itself once its disk writes; after other errors, restart it.

      # A planned restart or a dead broker causes elections for a minute or two.
      - alert: QuireManyElections
        expr: sum by (cluster) (increase(quire_elections_won_total[1m])) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: Partitions have elected new leaders in every minute of the last ten
          cause: A broker keeps restarting, is overloaded, or has an unstable network. Frequent topic creation also causes elections.
          effect: Each election stops its partition for a moment.
          first_step: Run `quire cluster status`, and look for slow or restarting brokers in the dashboard.

      - alert: QuireBrokerRestarts
        expr: changes(process_start_time_seconds{job="quire"}[15m]) > 2
        labels:
          severity: warning
        annotations:
          summary: Broker {{ $labels.instance }} has started {{ $value }} times in 15 minutes
          cause: The broker crashes, or the system kills it, for example for lack of memory.
          effect: Its partitions change their leaders with each restart.
          first_step: Look at the end of the broker's previous log, and for killed processes in the system log.

      - alert: QuireNotWatched
        expr: absent(up{job="quire"})
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: Prometheus watches no broker
          cause: The job `quire` in prometheus.yml is missing or has no targets.
          effect: No other alert can fire.
          first_step: Compare prometheus.yml with the addresses in `quire cluster status`.

  - name: quire-brokers
    interval: 5s
    rules:
      # The mean time until an entry is on the disk of `broker`. Without entries there is no value.
      - record: broker:quire_replication_delay_seconds:mean1m
        expr: sum by (cluster, broker) (rate(quire_replication_delay_seconds_sum[1m])) / (sum by (cluster, broker) (rate(quire_replication_delay_seconds_count[1m])) > 0)
      - record: instance:quire_journal_sync_duration_seconds:mean1m
        expr: rate(quire_journal_sync_duration_seconds_sum[1m]) / (rate(quire_journal_sync_duration_seconds_count[1m]) > 0)

      - alert: QuireDataDamaged
        expr: quire_verification_damaged_files > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: Broker {{ $labels.instance }} has damaged files that it cannot repair
          cause: The disk has damaged stored data, and no reachable replica has an intact copy, or the repair cannot be written.
          effect: The broker cannot serve the damaged records. They are lost if no other replica has them.
          first_step: Run `quire verify status`, which names the files, their offsets and the obstacle.

      - alert: QuireDataRepaired
        expr: increase(quire_verification_repaired_files_total[1h]) > 0
        labels:
          severity: warning
        annotations:
          summary: Broker {{ $labels.instance }} has repaired damaged files
          cause: The disk has damaged stored data, or another program has changed the data folder.
          effect: None so far, but the disk may be failing.
          first_step: Look for disk errors with `sudo dmesg --level=err,warn`. Replace the disk if the damage recurs.

      - alert: QuireVerificationOverdue
        expr: quire_verification_overdue == 1
        labels:
          severity: warning
        annotations:
          summary: Broker {{ $labels.instance }} has not verified its stored data for too long
          cause: A cycle takes more than twice `verify.periodMs`, or the broker was down for long.
          effect: Damage may stay unnoticed until the other replicas are damaged too.
          first_step: Run `quire verify status`, and raise `verify.bytesPerSecond` if the cycle is too slow.

      - alert: QuireDiskFull
        expr: quire_disk_refuses_records == 1 or max without (reason) (quire_disk_sick{reason="full"}) == 1
        labels:
          severity: critical
        annotations:
          summary: Broker {{ $labels.instance }} accepts no records, because its disk is full
          cause: Less than `disk.reserveBytes` is free, or a write has found no space.
          effect: Producers get DISK_FULL for partitions that need this broker for their quorum. Other brokers take over its leaderships, and consumers go on.
          first_step: Find the largest topic in the dashboard, and delete old records with `quire topic trim` or `quire topic update --retention-size`. For a tiered topic, use `--local-retention-size`, which deletes no history.

      - alert: QuireDiskHung
        expr: quire_disk_sick{reason="hung"} == 1
        labels:
          severity: critical
        annotations:
          summary: The disk of broker {{ $labels.instance }} hangs
          cause: A read, write or sync has not ended within `disk.hungAfterMs`.
          effect: Other brokers take over its leaderships. Partitions that need this broker for their quorum accept no records.
          first_step: Check whether the volume is attached, throttled or overloaded. The broker returns by itself.

      - alert: QuireDiskFailing
        expr: quire_disk_sick{reason="failing"} == 1
        labels:
          severity: critical
        annotations:
          summary: The disk of broker {{ $labels.instance }} fails to write
          cause: A write or sync has failed.
          effect: Other brokers take over its leaderships. Partitions that need this broker for their quorum accept no records.
          first_step: Read the kernel's log (`dmesg`), and repair or replace the disk. The broker returns by itself when the disk writes again.

      - alert: QuireDiskFullSoon
        expr: quire_disk_full_seconds < 86400 and quire_disk_refuses_records == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The disk of broker {{ $labels.instance }} is full in {{ $value | humanizeDuration }}
          cause: Records arrive faster than old ones expire, or another program fills the disk.
          effect: The broker will accept no records.
          first_step: Find the topic that grows in the dashboard, and limit its size with `quire topic update --retention-size`, or enlarge the disk. For a tiered topic, use `--local-retention-size`, which deletes no history.

      # Compared with the median, so that a cluster that is slow as a whole, for example because its brokers are far apart, is no alert.
      # A single leader with traffic has two followers. Their median is their mean, which neither can exceed five times, so the faster one counts.
      - alert: QuireBrokerSlow
        expr: |
          broker:quire_replication_delay_seconds:mean1m > 0.05
            and broker:quire_replication_delay_seconds:mean1m
              > on (cluster) group_left () 5 * (
                min by (cluster) (broker:quire_replication_delay_seconds:mean1m) and count by (cluster) (broker:quire_replication_delay_seconds:mean1m) == 2
                  or quantile by (cluster) (0.5, broker:quire_replication_delay_seconds:mean1m)
              )
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: Broker {{ $labels.broker }} needs {{ $value | humanizeDuration }} to store a record, far longer than the others
          cause: A slow disk, a busy CPU, or a slow network.
          effect: Records wait for this broker if their write quorum needs it.
          first_step: Compare this broker with the others in the dashboard (syncs, event loop, CPU). `quire broker drain` relieves it meanwhile.

      # Of two disks, the faster one counts, as in QuireBrokerSlow.
      - alert: QuireDiskSlow
        expr: |
          instance:quire_journal_sync_duration_seconds:mean1m > 0.2
            or instance:quire_journal_sync_duration_seconds:mean1m > 0.02
              and instance:quire_journal_sync_duration_seconds:mean1m
                > on (cluster) group_left () 5 * (
                  min by (cluster) (instance:quire_journal_sync_duration_seconds:mean1m) and count by (cluster) (instance:quire_journal_sync_duration_seconds:mean1m) == 2
                    or quantile by (cluster) (0.5, instance:quire_journal_sync_duration_seconds:mean1m)
                )
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: The disk of broker {{ $labels.instance }} needs {{ $value | humanizeDuration }} for a sync
          cause: The disk is shared with other programs, has reached its IOPS limit, or is failing.
          effect: Producers wait longer for acknowledgements.
          first_step: Look for other programs that write to this disk, and for disk errors in the system log.

      - alert: QuireEventLoopLate
        expr: avg_over_time(nodejs_eventloop_lag_p99_seconds{job="quire"}[1m]) > 0.1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: The event loop of broker {{ $labels.instance }} is up to {{ $value | humanizeDuration }} late
          cause: The CPU is overloaded, or low memory causes long garbage collections.
          effect: All requests to this broker wait. After a second, other brokers take over its partitions.
          first_step: Check the machine's CPU and memory. `quire top load` shows who causes the load, and `quire broker drain` relieves the broker meanwhile.

      - alert: QuireBrokerErrors
        expr: |
          increase(quire_requests_refused_total{reason=~"INTERNAL|LOG_CORRUPT"}[5m]) > 0
            or (quire_requests_refused_total{reason=~"INTERNAL|LOG_CORRUPT"} unless quire_requests_refused_total offset 5m) > 0
              unless on (cluster, instance) (up{job="quire"} offset 5m == 0 and process_start_time_seconds < time() - 300)
        labels:
          severity: critical
        annotations:
          summary: Broker {{ $labels.instance }} failed to answer requests ({{ $labels.reason }})
          cause: A bug in Quire, or a damaged disk.
          effect: The affected requests fail.
          first_step: The broker's log has the details. Please report bugs.

      - alert: QuireRequestsThrottled
        expr: sum by (cluster, instance, reason) (rate(quire_requests_refused_total{reason=~"THROTTLED|QUOTA_EXCEEDED|TOO_MANY_STREAMS"}[1m])) > 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: Broker {{ $labels.instance }} refuses {{ $value | humanize }} requests per second ({{ $labels.reason }})
          cause: Clients send more than the broker can store, or open too many streams.
          effect: Clients try again, so records arrive late.
          first_step: Look for slow brokers in the dashboard. `quire config` shows the broker's limits.

      # The time series of a reason begins with its first refusals, which `increase` does not see.
      - alert: QuireRequestsInvalid
        expr: |
          sum by (cluster, reason) (
            (quire_requests_refused_total{reason=~"RECORD_TOO_LARGE|BATCH_TOO_LARGE|CORRUPT_BATCH|OFFSET_OUT_OF_RANGE"} unless quire_requests_refused_total offset 5m)
              and on (cluster, instance) up{job="quire"} offset 5m == 1
            or increase(quire_requests_refused_total{reason=~"RECORD_TOO_LARGE|BATCH_TOO_LARGE|CORRUPT_BATCH|OFFSET_OUT_OF_RANGE"}[5m])
          ) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: Brokers refused {{ $value | humanize }} requests in 5 minutes ({{ $labels.reason }})
          cause: An application sends records that are too large or damaged, or reads from an offset whose records have expired.
          effect: These records are not stored, or not read.
          first_step: The application's log has the error with the topic. The manual (docs/reference/errors.md) explains each reason.

  - name: quire-groups
    interval: 5s
    rules:
      - record: group:quire_group_lag_records:sum
        expr: sum by (cluster, group, topic) (quire_group_lag_records) or label_replace(sum by (cluster, group, topic) (quire_kafka_group_lag_records), "kind", "kafka", "", "")
      - record: group:quire_group_lag_seconds:max
        expr: max by (cluster, group, topic) (quire_group_lag_seconds) or label_replace(max by (cluster, group, topic) (quire_kafka_group_lag_seconds), "kind", "kafka", "", "")
      - record: group:quire_group_stalled_seconds:max
        expr: max by (cluster, group, topic) (quire_group_stalled_seconds) or label_replace(max by (cluster, group, topic) (quire_kafka_group_stalled_seconds), "kind", "kafka", "", "")

      # Records wait for minutes, and the group processes less than 95 % of what arrives.
      - alert: QuireGroupFallsBehind
        expr: group:quire_group_lag_seconds:max > 300 and deriv(group:quire_group_lag_seconds:max[5m]) > 0.05
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: Consumer group {{ $labels.group }} is {{ $value | humanizeDuration }} behind in topic {{ $labels.topic }} and falls further behind
          cause: The consumers are too slow or too few, or none is running.
          effect: Records are processed later and later. Those older than the retention time of the topic are lost for this group.
          first_step: Run `quire group describe {{ $labels.group }}{{ if $labels.kind }} --kafka{{ end }}`. If the consumers are CPU-bound, start more, up to one per partition. If they wait, for example on a database, shorten the wait or add partitions.

      - alert: QuireGroupStalled
        expr: group:quire_group_stalled_seconds:max > 60
        labels:
          severity: warning
        annotations:
          summary: Consumer group {{ $labels.group }} has made no progress in a partition of topic {{ $labels.topic }} for {{ $value | humanizeDuration }}
          cause: A consumer hangs or fails on one record, or nobody consumes the partition.
          effect: All later records of the partition wait.
          first_step: Run `quire group describe {{ $labels.group }}{{ if $labels.kind }} --kafka{{ end }}`, which names the partition, the record and the consumer. If nobody needs the group any more, run `quire group delete {{ $labels.group }}{{ if $labels.kind }} --kafka{{ end }}`.

  - name: quire-queues
    interval: 5s
    rules:
      - record: queue:quire_queue_jobs:sum
        expr: sum by (cluster, group, topic, state) (quire_queue_jobs)
      - record: queue:quire_queue_oldest_waiting_seconds:max
        expr: max by (cluster, group, topic) (quire_queue_oldest_waiting_seconds)
      - record: queue:quire_queue_workers:max
        expr: max by (cluster, group, topic) (quire_queue_workers)
      - record: queue:quire_queue_finished_jobs:rate1m
        expr: sum by (cluster, group, topic, outcome) (rate(quire_queue_finished_jobs_total[1m]))
      - record: queue:quire_queue_failed_attempts:rate1m
        expr: sum by (cluster, group, topic) (rate(quire_queue_failed_attempts_total[1m]))
      - record: queue:quire_queue_lost_leases:rate1m
        expr: sum by (cluster, group, topic) (rate(quire_queue_lost_leases_total[1m]))

      # A worker that uses Take has no connection, and may show only by the jobs that it finishes.
      - alert: QuireQueueNoWorker
        expr: >-
          sum by (cluster, group, topic) (queue:quire_queue_jobs:sum{state="waiting"}) > 0
          and queue:quire_queue_workers:max == 0
          unless on (cluster, group, topic) queue:quire_queue_finished_jobs:rate1m{outcome="done"} > 0
          unless on (cluster, group, topic) quire_queue_paused == 1
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: Queue group {{ $labels.group }} of topic {{ $labels.topic }} has waiting jobs ({{ $value | humanize }}) and no worker
          cause: The workers have exited, or cannot reach the brokers.
          effect: No jobs run. Retention keeps their records, so the topic grows.
          first_step: Start the workers. If nobody needs the group any more, run `quire queue delete {{ $labels.group }} --topic {{ $labels.topic }}`. If the group serves an AMQP queue, run `quire amqp queue delete QUEUE` instead.

      # Other alerts explain the waits in groups without workers, with held keys, and with full partitions.
      - alert: QuireQueueBehind
        expr: >-
          queue:quire_queue_oldest_waiting_seconds:max > 300
          and on (cluster, group, topic) (queue:quire_queue_workers:max > 0 or queue:quire_queue_finished_jobs:rate1m{outcome="done"} > 0)
          unless on (cluster, group, topic) (quire_queue_paused + quire_queue_held_keys + quire_queue_full_partitions) > 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: Queue group {{ $labels.group }} of topic {{ $labels.topic }} has a job that has waited for {{ $value | humanizeDuration }}
          cause: The workers are too slow or too few, jobs hang, or a limit of the group is too low.
          effect: Jobs run late.
          first_step: Run `quire queue describe {{ $labels.group }} --topic {{ $labels.topic }}`, which shows workers and limits. Start more workers, or raise the limits with `quire queue update`.

      # Ends when the dead letters are retried or discarded, or when none has arrived for 15 minutes. The counter of a new group can begin above 0.
      - alert: QuireQueueDeadLetters
        expr: >-
          sum by (cluster, group, topic) (queue:quire_queue_jobs:sum{state="dead"}) > 0
          and on (cluster, group, topic) (
            increase(quire_queue_finished_jobs_total{outcome="dead_letter"}[15m]) > 0
            or (quire_queue_finished_jobs_total{outcome="dead_letter"} unless quire_queue_finished_jobs_total offset 15m) > 0
              and on (cluster, instance) up{job="quire"} offset 15m == 1
          )
          unless on (cluster, group, topic) quire_queue_held_keys > 0
        labels:
          severity: warning
        annotations:
          summary: Queue group {{ $labels.group }} of topic {{ $labels.topic }} has new dead letters ({{ $value | humanize }} in all)
          cause: Jobs have failed too often, were rejected by their handler, have expired, or crash their workers.
          effect: These jobs do not run until somebody retries them.
          first_step: Read the errors with `quire queue dead list {{ $labels.group }} --topic {{ $labels.topic }}`, fix their cause, and run `quire queue dead retry`.

      - alert: QuireQueueKeysHeld
        expr: sum by (cluster, group, topic) (quire_queue_held_keys) > 0
        labels:
          severity: warning
        annotations:
          summary: Queue group {{ $labels.group }} of topic {{ $labels.topic }} has keys ({{ $value | humanize }}) whose jobs wait behind a dead letter
          cause: A job of each of these keys is a dead letter, and the group holds the later jobs back.
          effect: The jobs of these keys wait until somebody acts.
          first_step: Read the errors with `quire queue dead list {{ $labels.group }} --topic {{ $labels.topic }}`, then run `quire queue dead retry` or `quire queue dead discard`.

      - alert: QuireQueueFull
        expr: sum by (cluster, group, topic) (quire_queue_full_partitions) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: Queue group {{ $labels.group }} of topic {{ $labels.topic }} begins no new jobs in {{ $value | humanize }} of its partitions
          cause: Too many jobs have failed, usually because a service that they need is down.
          effect: Only jobs that have failed before run in these partitions, until some of them are finished.
          first_step: Read the errors with `quire queue jobs {{ $labels.group }} --topic {{ $labels.topic }} --state retrying`, and fix their cause.

  - name: quire-transactions
    interval: 5s
    rules:
      # With the default timeout, the cluster aborts a transaction after 15 seconds.
      - alert: QuireTransactionOpenLong
        expr: max by (cluster) (quire_transaction_oldest_open_seconds) > 60
        labels:
          severity: warning
        annotations:
          summary: A transaction has been open for {{ $value | humanizeDuration }} and holds up readers
          cause: A program with a long transaction timeout hangs or has died, or the coordinator of the transaction has no leader.
          effect: Consumers and workers get no later records of its partitions until it ends.
          first_step: Run `quire transaction list`, which names the program and the partitions, then `quire transaction abort ID`. If that fails, run `quire cluster status`.

      - alert: QuireHalfMessagesDead
        expr: sum by (cluster, topic) (quire_half_messages{state="dead"}) > 0
        labels:
          severity: warning
        annotations:
          summary: Topic {{ $labels.topic }} has dead half messages ({{ $value | humanize }} in all)
          cause: No RocketMQ producer of the sending user was connected during the checks, or its transaction checker gave no outcome.
          effect: Consumers do not get these messages. A partition that fills up with them refuses new transactional messages.
          first_step: Run `quire half-message list TOPIC --state dead`, look up each outcome in the producer's database, and commit or discard the message.

  - name: quire-tiers
    interval: 5s
    rules:
      - alert: QuireStoreDamaged
        expr: max by (cluster, instance) (quire_tier_damaged_objects) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: Broker {{ $labels.instance }} has found damaged objects in the store
          cause: Objects were changed or deleted, for example by a lifecycle rule of the bucket, and no broker has repaired them.
          effect: Readers stop at the records of these objects.
          first_step: Run `quire top`, which names the objects, and restore them from a version or copy of the bucket.

      - alert: QuireStoreMissing
        expr: max by (cluster, instance) (quire_tier_store_missing) > 0
        labels:
          severity: critical
        annotations:
          summary: Broker {{ $labels.instance }} leads tiered partitions without an object store
          cause: The broker was started without `tiering.store`.
          effect: It neither uploads records nor serves their history.
          first_step: Set `tiering.store` as on the other brokers, and restart it.

      - alert: QuireStoreFailing
        expr: max by (cluster) (quire_tier_failing_seconds) > 60
        labels:
          severity: warning
        annotations:
          summary: Uploads to the object store have failed for {{ $value | humanizeDuration }}
          cause: The store is down or unreachable, or refuses the credentials.
          effect: New records stay on the disks, which fill up. History may be unreadable.
          first_step: Run `quire doctor` with the settings of a broker.

      - alert: QuireStoreBehind
        expr: max by (cluster, topic) (quire_tier_upload_overdue_seconds) > 600 unless on (cluster) quire_tier_failing_seconds > 60
        labels:
          severity: warning
        annotations:
          summary: The uploads of topic {{ $labels.topic }} are {{ $value | humanizeDuration }} late
          cause: The store is slower than the producers, or a transaction stays open.
          effect: The records stay on the disks, and the store lacks them if the cluster is lost.
          first_step: Compare the bandwidth to the store with the topic's traffic, and run `quire transaction list`.

  - name: quire-mqtt
    interval: 5s
    rules:
      - alert: QuireMqttMessagesLost
        expr: sum by (cluster, reason) (increase(quire_mqtt_dropped_total{reason!~"message_expired|session_ended|denied"}[15m])) > 0
        labels:
          severity: warning
        annotations:
          summary: Brokers dropped MQTT messages ({{ $labels.reason }})
          cause: Retention, a limit or the expiry of a session has removed messages before their delivery.
          effect: Some subscribers never get these messages.
          first_step: Run `quire cluster status`, which names the remedy for each reason.

      - alert: QuireMqttCoordinatorFull
        expr: max by (cluster) (quire_mqtt_coordinator_used_ratio) >= 0.8
        labels:
          severity: warning
        annotations:
          summary: An MQTT coordinator is {{ $value | humanizePercentage }} full
          cause: There are too many sessions, subscriptions or wills, often because clients choose a new id for each persistent session.
          effect: A full coordinator refuses new sessions and subscriptions.
          first_step: Delete unused sessions, which `quire mqtt clients --state offline` lists, and lower `mqtt.sessionExpiryMsMax`.

      - alert: QuireMqttOutboxStuck
        expr: max by (cluster) (quire_mqtt_outbox_oldest_seconds) >= 30
        labels:
          severity: warning
        annotations:
          summary: MQTT wills or messages with QoS 2 have waited {{ $value | humanizeDuration }} for their topic
          cause: A mapped topic accepts no records.
          effect: Wills are late, and publishers get no acknowledgement.
          first_step: Check that the topics of `quire mqtt mappings` have leaders, enough replicas and disk space.

  - name: quire-security
    interval: 5s
    rules:
      - alert: QuireCertificateExpires
        expr: quire_certificate_expiry_timestamp_seconds - time() < 30 * 86400 > 3 * 86400
        labels:
          severity: warning
        annotations:
          summary: A certificate of broker {{ $labels.instance }} ({{ $labels.kind }}) expires in {{ $value | humanizeDuration }}
          cause: It has not been renewed, or the new files have not reached the broker.
          effect: Once it has expired, clients and brokers cannot connect.
          first_step: Run `quire certs renew`, for an authority with `--authority`, and copy the new files to the broker.

      - alert: QuireCertificateExpiresNow
        expr: quire_certificate_expiry_timestamp_seconds - time() <= 3 * 86400
        labels:
          severity: critical
        annotations:
          summary: A certificate of broker {{ $labels.instance }} ({{ $labels.kind }}) expires within three days, or has expired
          cause: It has not been renewed, or the broker refuses the new files, which its log then says.
          effect: Once it has expired, clients and brokers cannot connect.
          first_step: Run `quire certs renew`, for an authority with `--authority`, and copy the new files to the broker.

      - alert: QuireBrokerInsecure
        expr: count by (cluster, missing) (quire_insecure == 1)
        labels:
          severity: warning
        annotations:
          summary: Brokers ({{ $value }}) listen beyond loopback and do not require {{ $labels.missing }}
          cause: The cluster was set up without security, or securing it is not finished.
          effect: Everybody who reaches these brokers can read, change and delete records.
          first_step: Run `quire cluster status`, which names the brokers and the settings.

  - name: quire-summary
    interval: 1s
    rules:
      # The number of alerts that fire. It is 0 only if this file is loaded and Prometheus watches brokers.
      - record: cluster:quire_alerts_firing:count
        expr: count by (cluster) (ALERTS{alertname=~"Quire.+", alertstate="firing"}) or 0 * count by (cluster) (up{job="quire"})
