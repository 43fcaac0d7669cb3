/** What happens to the messages that an operator gets. amqp.proto explains each mode. */
export const GET_MODES = ["peek", "requeue", "ack", "reject"] as const;
export type AmqpGetMode = (typeof GET_MODES)[number];
