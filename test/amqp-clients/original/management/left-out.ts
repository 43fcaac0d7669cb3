/** The fields of RabbitMQ's JSON that Quire leaves out, by the first word of the route. Any other must be present. */

const words = (text: string): readonly string[] => text.trim().split(/\s+/);

const PROCESS = "garbage_collection reductions idle_since user_who_performed_action";
const TRAFFIC = "recv_oct send_oct";

const QUEUES = words(`${PROCESS} memory storage_version internal internal_owner owner_pid_details
  consumer_capacity consumer_utilisation consumer_details exclusive_consumer_tag single_active_consumer_tag publishers
  deliveries incoming head_message_timestamp leader members online open_files readers segments
  message_bytes message_bytes_dlx message_bytes_paged_out message_bytes_persistent message_bytes_ram
  message_bytes_ready message_bytes_unacknowledged messages_dlx messages_paged_out messages_persistent messages_ram
  messages_ready_high messages_ready_normal messages_ready_returned messages_ready_ram messages_unacknowledged_ram`);

const CONNECTIONS = words(`${PROCESS} ${TRAFFIC} recv_cnt send_cnt send_pend auth_mechanism host port
  client_properties.capabilities peer_cert_issuer peer_cert_subject peer_cert_validity
  ssl_cipher ssl_hash ssl_key_exchange ssl_protocol`);

const CHANNELS = words(`${PROCESS} acks_uncommitted messages_uncommitted cached_segments pending_raft_commands
  consumer_details deliveries publishes`);

const LEFT_OUT: Readonly<Record<string, readonly string[]>> = {
  queues: QUEUES,
  connections: CONNECTIONS,
  channels: CHANNELS,
  consumers: ["activity_status"],
  exchanges: words("user_who_performed_action incoming outgoing"),
  vhosts: words(`${TRAFFIC} cluster_state protected_from_deletion`),
  users: words("password_hash hashing_algorithm"),
  whoami: ["is_internal_user"],
  definitions: words(`rabbit_version rabbitmq_version product_version explanation original_cluster_name
    metadata description limits global_parameters topic_permissions vhosts.limits`),
};

/** Of nodes and the overview, RabbitMQ has about a hundred fields on Erlang and its storage. Quire has these. */
const PRESENT: Readonly<Record<string, readonly string[]>> = {
  nodes: words("name type running being_drained partitions uptime mem_used mem_alarm disk_free disk_free_alarm"),
  overview: words(`product_name product_version rabbitmq_version management_version cluster_name node disable_stats
    listeners listeners.node listeners.protocol listeners.ip_address listeners.port
    object_totals object_totals.connections object_totals.channels object_totals.consumers object_totals.exchanges
    object_totals.queues
    queue_totals queue_totals.messages queue_totals.messages_ready queue_totals.messages_unacknowledged`),
};

/** @param field the way to the field within an object, such as `messages_details` */
export function isLeftOut(route: string, field: string): boolean {
  const kind = /(channels|connections)$/.exec(route)?.[1] ?? /^\w+ (\w+)/.exec(route)?.[1] ?? "";
  const present = PRESENT[kind];
  if (present !== undefined) return !present.includes(field);
  const isRateOfGauge = /^(messages|messages_ready|messages_unacknowledged|reductions|recv_oct|send_oct)_details$/.test(
    field,
  );
  return isRateOfGauge || (LEFT_OUT[kind]?.includes(field) ?? false);
}
