/** The types that the package exports for its protocols. */
export type * from "../protocols/amqp/client/public-types.ts";
export type * from "../protocols/mqtt/client/public-types.ts";
export type * from "../protocols/rocketmq/client/public-types.ts";

// biome-ignore lint/complexity/noUselessEmptyExport: without any protocol, this file must remain a module.
export {};
