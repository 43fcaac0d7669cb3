/** The part of the table in settings.ts for AMQP clients. */
import { address, choice, duration, text } from "../../../server/config/kinds.js";

export const amqpSettings = {
  "amqp.managementListen": address({
    default: "off",
    portMin: 0,
    canBeOff: true,
    doc: "Address on which this broker serves RabbitMQ's management API, usually with port 15672. off: disabled.",
  }),
  "amqp.confirmNeeds": choice({
    default: "controller",
    of: ["nothing", "controller", "all-brokers"],
    doc: "The brokers that must be in reach before an AMQP message is confirmed. controller: it misses no binding of a stored queue. all-brokers: it misses no temporary queue either, but confirms fail while any broker is down. nothing: this broker routes with the bindings that it knows.",
  }),
  "amqp.product": text({
    default: "Quire",
    lengthMin: 1,
    lengthMax: 255,
    doc: "Product name that this broker reports to AMQP clients. Some clients use extensions only with RabbitMQ.",
  }),
  "amqp.version": text({
    default: "4.2.0",
    lengthMin: 1,
    lengthMax: 255,
    doc: "Version that this broker reports to AMQP clients, which read it as a RabbitMQ version.",
  }),
  "amqp.suspendedRouteMs": duration({
    default: 300_000,
    min: 0,
    max: 3_650 * 86_400_000,
    doc: "How long messages are refused for a binding or alternate exchange whose author has lost a permission. Later ones skip it.",
  }),
};
