/** The metrics of RabbitMQ's Overview dashboard that have a counterpart here. They need `amqp.rabbitmqMetrics`. */

const gauge = (help: string) => ({ type: "gauge", labels: [], help }) as const;
const counter = (help: string) => ({ type: "counter", labels: [], help }) as const;

export const rabbitmqMetrics = {
  rabbitmq_identity_info: {
    type: "gauge",
    labels: ["rabbitmq_node", "rabbitmq_cluster", "rabbitmq_endpoint"],
    help: "1, with the names of the broker and its cluster. All rabbitmq_ metrics need amqp.rabbitmqMetrics.",
  },
  rabbitmq_build_info: { type: "gauge", labels: ["rabbitmq_version"], help: "1, with the release of Quire." },
  rabbitmq_erlang_uptime_seconds: gauge("Time since the start of the broker."),
  rabbitmq_disk_space_available_bytes: gauge("Free space on the disk of the data folder."),
  rabbitmq_disk_space_available_limit_bytes: gauge("The setting disk.reserveBytes."),
  rabbitmq_queues: gauge("AMQP queues and streams that this broker leads."),
  rabbitmq_queues_declared_total: counter("Declarations of AMQP queues, without passive ones."),
  rabbitmq_queue_messages_ready: gauge("Ready messages in the AMQP queues that this broker leads, without streams."),
  rabbitmq_queue_messages_unacked: gauge("Unacknowledged messages in those queues."),
  rabbitmq_connections: gauge("AMQP connections that have opened a virtual host."),
  rabbitmq_connections_opened_total: counter("AMQP connections that were opened."),
  rabbitmq_connections_closed_total: counter("AMQP connections that were closed."),
  rabbitmq_channels: gauge("Open AMQP channels."),
  rabbitmq_channels_opened_total: counter("AMQP channels that were opened."),
  rabbitmq_channels_closed_total: counter("AMQP channels that were closed."),
  rabbitmq_global_publishers: gauge("Open AMQP channels that have published a message."),
  rabbitmq_global_consumers: gauge("AMQP consumers of queues on the channels of this broker."),
  rabbitmq_global_messages_received_total: counter("Messages from AMQP publishers."),
  rabbitmq_global_messages_received_confirm_total: counter("Those from channels with confirms."),
  rabbitmq_global_messages_confirmed_total: counter("Those that were confirmed."),
  rabbitmq_global_messages_routed_total: counter("Their copies for queues and streams."),
  rabbitmq_global_messages_unroutable_dropped_total: counter("Those without a queue that were dropped."),
  rabbitmq_global_messages_unroutable_returned_total: counter("Those without a queue that were returned."),
  rabbitmq_message_size_bytes: {
    type: "histogram",
    labels: [],
    buckets: [100, 1e3, 1e4, 1e5, 1e6, 1e7, 5e7, 1e8],
    help: "The sizes of their bodies.",
  },
  rabbitmq_global_messages_delivered_total: counter("Messages from queues to AMQP clients."),
  rabbitmq_global_messages_delivered_consume_auto_ack_total: counter("Those to consumers that do not acknowledge."),
  rabbitmq_global_messages_delivered_consume_manual_ack_total: counter("Those to consumers that acknowledge."),
  rabbitmq_global_messages_delivered_get_auto_ack_total: counter("Those to a basic.get without acknowledgement."),
  rabbitmq_global_messages_delivered_get_manual_ack_total: counter("Those to a basic.get with acknowledgement."),
  rabbitmq_global_messages_redelivered_total: counter("Those that were marked as redelivered."),
  rabbitmq_global_messages_acknowledged_total: counter("Those for which a client has sent basic.ack."),
  rabbitmq_global_messages_get_empty_total: counter("Calls of basic.get that found no message."),
} as const;
