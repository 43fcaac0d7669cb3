/** The options of all gRPC channels and servers. */
import type { ChannelOptions } from "@grpc/grpc-js";
import { limits, MIB } from "../base/limits.ts";

export const clientChannelOptions = {
  "grpc-node.flow_control_window": limits.flowControlWindowBytes,
  "grpc.max_receive_message_length": limits.largeMessageBytes,
  "grpc.max_send_message_length": limits.largeMessageBytes,
  // Brokers tell by the name that this client receives large records (`LargeResponses`), and the console by the version
  // that it waits for parent partitions.
  "grpc.primary_user_agent": "quiremq/0.4",
  // Disabled, because gRPC would otherwise repeat some failed calls without the caller's knowledge.
  "grpc.enable_retries": 0,
  // Disabled, because an HTTP proxy from the environment variables would also receive calls to loopback addresses.
  "grpc.enable_http_proxy": 0,
  "grpc.initial_reconnect_backoff_ms": 50,
  "grpc.max_reconnect_backoff_ms": 500,
  // The minimum time between two look-ups of a name whose addresses do not answer. With the default of 30 s, a broker
  // that returns with a new address under the same name could be unreachable for that long.
  "grpc.dns_min_time_between_resolutions_ms": 1_000,
  // Without this option, each look-up would also request a TXT record, whose content could change the behaviour of
  // calls.
  "grpc.service_config_disable_resolution": 1,
} as const satisfies ChannelOptions;

/** The answer to a forwarded `Take` contains its records in base64. */
const PEER_RESPONSE_BYTES = Math.ceil((limits.largeMessageBytes * 4) / 3);

/**
 * The options of channels between brokers. Each of these channels has its own connection, so that a large message never
 * delays a heartbeat on another channel.
 */
export const peerChannelOptions = {
  ...clientChannelOptions,
  "grpc.max_receive_message_length": PEER_RESPONSE_BYTES,
  "grpc.use_local_subchannel_pool": 1,
} as const satisfies ChannelOptions;

/**
 * The option of a channel with the node id that the certificate of the other broker must name. Without it, any broker
 * of the cluster may answer.
 */
export const EXPECTED_NODE = "quire.expected_node_id";

/**
 * The option of a channel with a function that is called when the other broker has accepted a connection, and the TLS
 * handshake begins.
 */
export const ON_TLS_HANDSHAKE = "quire.on_tls_handshake";

/**
 * The option of a channel with the time in milliseconds from `close` until its remaining sockets are destroyed. Without
 * it, they are left to grpc-js.
 */
export const DESTROY_SOCKETS_MS = "quire.destroy_sockets_ms";

/** The option of a server with the maximum size of a request that has no large records. See `LargeRequests`. */
export const USUAL_REQUEST_BYTES = "quire.usual_request_bytes";

export const publicServerOptions = {
  // Nothing reads these statistics, which grpc-js would keep for each call.
  "grpc.enable_channelz": 0,
  [USUAL_REQUEST_BYTES]: limits.requestBytes,
  "grpc.max_receive_message_length": limits.largeMessageBytes,
  "grpc.max_send_message_length": limits.largeMessageBytes,
} as const satisfies ChannelOptions;

export const peerServerOptions = {
  [USUAL_REQUEST_BYTES]: limits.peerMessageBytes + MIB,
  "grpc.max_receive_message_length": limits.largeMessageBytes,
  "grpc.max_send_message_length": PEER_RESPONSE_BYTES,
  // A machine that loses power closes nothing. Its idle streams would stay for ever, and keep their consumers' places.
  // After its restart, it answers a ping with a reset. The timeout is long, because an answer waits behind records.
  "grpc.keepalive_time_ms": 10_000,
  "grpc.keepalive_timeout_ms": 120_000,
} as const satisfies ChannelOptions;

/** The five bytes that precede each gRPC message on the wire. */
export const PREFIX_BYTES = 5;
