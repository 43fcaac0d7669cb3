import { address, choice, duration, text, yesOrNo } from "../../../base/settings/kinds.ts";
import {
  type HasProtocols,
  type ManagementPort,
  type ProtocolSettings,
  type SectionOf,
  sectionOf,
} from "../../../base/settings/protocol-settings.ts";

export const AMQP_MANAGEMENT: ManagementPort = {
  name: "amqp-management",
  title: "management API",
  fullTitle: "RabbitMQ's management API",
  key: "managementListen",
  path: "/api/",
  usualPort: 15_672,
};

const settings = {
  managementListen: address({
    default: "off",
    portMin: 0,
    canBeOff: true,
    doc: "Address on which this broker serves RabbitMQ's management API, usually with port 15672. off: disabled.",
  }),
  confirmNeeds: choice({
    default: "controller",
    of: ["nothing", "controller", "all-brokers"],
    doc:
      "The brokers that must be in reach before an AMQP message is confirmed. " +
      "controller: it misses no binding of a stored queue. all-brokers: it misses no temporary queue either, " +
      "but confirms fail while any broker is down. nothing: this broker routes with the bindings that it knows.",
  }),
  passiveDeclareNeeds: choice({
    default: "nothing",
    of: ["nothing", "describe"],
    doc:
      "The rule that a passive declaration needs for its exchange or queue. nothing: only a denial refuses it, " +
      "as RabbitMQ up to 4.2.5 checks no permission. describe: any rule that allows something on the object.",
  }),
  product: text({
    default: "Quire",
    lengthMin: 1,
    lengthMax: 255,
    doc: "Product name that this broker reports to AMQP clients. Some clients use extensions only with RabbitMQ.",
  }),
  version: text({
    default: "4.2.0",
    lengthMin: 1,
    lengthMax: 255,
    doc: "Version that this broker reports to AMQP clients, which read it as a RabbitMQ version.",
  }),
  suspendedRouteMs: duration({
    default: 300_000,
    min: 0,
    max: 3_650 * 86_400_000,
    doc:
      "How long messages are refused for a binding or alternate exchange whose author has lost a permission. " +
      "Later ones skip it.",
  }),
  rabbitmqMetrics: yesOrNo({
    default: false,
    doc: "Whether the broker also exports metrics with RabbitMQ's names, for the Grafana dashboard RabbitMQ-Overview.",
  }),
};

export const amqpSettings: ProtocolSettings = {
  name: "amqp",
  title: "AMQP",
  usualPort: 5672,
  clientsFindLeaders: false,
  connectWith: (addresses) => addresses.map((address) => `amqp://${address}`).join(" "),
  management: AMQP_MANAGEMENT,
  settings,
};

export type AmqpConfig = SectionOf<typeof settings>;

export const amqpConfig = (config: HasProtocols): AmqpConfig =>
  sectionOf(config, { name: amqpSettings.name, settings });
