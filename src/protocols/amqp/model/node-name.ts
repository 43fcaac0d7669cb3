/** Names a broker for RabbitMQ's tools. */
export const nodeName = (nodeId: number): string => `quire@broker-${nodeId}`;
