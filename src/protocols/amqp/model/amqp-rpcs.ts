import type { AmqpService } from "../../../wire/generated/services.js";
import { service } from "../../../wire/method.js";

/** The gRPC service that administers AMQP. */
export const amqpService = service<AmqpService>("quire.v1.AmqpService");
