import { ConnectionRefusal } from "../../../../server/listener/connection-refusal.ts";

/** The headers of AMQP 1.0: plain, with TLS, and with SASL. */
const VERSION_1_HEADERS = ["414d515000010000", "414d515002010000", "414d515003010000"];

/** Explains why the first bytes of a connection are refused. */
export function headerRefusal(header: Buffer): ConnectionRefusal {
  const hex = header.toString("hex");
  return new ConnectionRefusal(
    "unsupported",
    VERSION_1_HEADERS.includes(hex)
      ? "the client speaks AMQP 1.0, and Quire serves AMQP 0-9-1; use a client for 0-9-1, " +
          "in Spring Boot 4.2 spring-boot-starter-rabbitmq instead of spring-boot-starter-amqp"
      : `the client began with the bytes ${hex}, which are not the header of AMQP 0-9-1`,
  );
}
