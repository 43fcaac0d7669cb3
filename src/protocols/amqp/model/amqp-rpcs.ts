import type { AmqpService } from "../../../wire/generated/services.ts";
import { service } from "../../../wire/method.ts";

/** The gRPC service that administers AMQP. */
export const amqpService = service<AmqpService>("quire.v1.AmqpService");
