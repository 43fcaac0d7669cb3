/** The listener and the settings of AMQP. */
import { features } from "../../../base/feature-level.ts";
import { formerly } from "../../../base/settings/compatibility.ts";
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
  featureLevel: features.amqp.level,
};

const settings = {
  managementListen: address({
    default: "off",
    portMin: 0,
    canBeOff: true,
    doc: "Address on which this broker serves RabbitMQ's management API, usually with port 15672. off: disabled.",
  }),
  confirmNeeds: formerly(
    choice({
      default: "controller",
      of: ["nothing", "controller", "all-brokers"],
      doc:
        "The brokers that must be in reach before an AMQP message is confirmed. " +
        "controller: it misses no binding of a stored queue. all-brokers: it misses no temporary queue either, " +
        "but confirms fail while any broker is down. nothing: this broker routes with the bindings that it knows.",
    }),
    {
      changedIn: "0.4",
      value: "nothing",
      change: "Without a controller, a confirmed publish to a named exchange waits, and is nacked after 10 s.",
      isSafer: true,
    },
  ),
  passiveDeclareNeeds: formerly(
    choice({
      default: "nothing",
      of: ["nothing", "describe"],
      doc:
        "The rule that a passive declaration needs for its exchange or queue. nothing: only a denial refuses it, " +
        "as RabbitMQ up to 4.2.5 checks no permission. describe: any rule that allows something on the object.",
    }),
    {
      changedIn: "0.4",
      value: "describe",
      change: "A passive declaration needs no rule, so each user of a virtual host sees the counts of its queues.",
    },
  ),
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
  livePrefetch: formerly(
    yesOrNo({
      default: true,
      doc: "Whether `basic.qos` from kombu also changes its running consumers, as Celery expects.",
    }),
    {
      changedIn: "0.4",
      value: false,
      change: "Celery's changes of its prefetch limit apply to its running consumers, for each queue.",
    },
  ),
  suspendedRouteMs: duration({
    default: 300_000,
    min: 0,
    max: 3_650 * 86_400_000,
    doc:
      "How long messages are refused for a binding or alternate exchange whose author has lost a permission. " +
      "Later ones skip it.",
  }),
  exactPriorities: formerly(
    yesOrNo({
      default: true,
      doc: "Whether quorum queues obey priorities, and stored queues tell more than ten apart.",
    }),
    {
      changedIn: "0.4",
      value: false,
      change: "Quorum queues obey priorities, and stored queues tell all 255 of them apart.",
    },
  ),
  exactManagement: formerly(
    yesOrNo({
      default: true,
      doc: "Whether the management API names channels, words denials and sorts lists like RabbitMQ.",
    }),
    {
      changedIn: "0.5",
      value: false,
      change:
        "In the management API, a channel has the name of its connection instead of the client's address, a denial " +
        "says `not_authorised`, and policies, bindings, virtual hosts and permissions have RabbitMQ's order.",
    },
  ),
  rabbitmqMetrics: yesOrNo({
    default: false,
    doc: "Whether the broker also exports metrics with RabbitMQ's names, for the Grafana dashboard RabbitMQ-Overview.",
  }),
  // Off by default, because release 0.4.0 writes no keys there.
  keysInOnePartition: yesOrNo({
    default: false,
    doc:
      "Whether the routing key is the record key also while the topic of x-quire-topic has one partition. " +
      "Ordered queue groups then keep the order of each routing key, also when partitions are added.",
  }),
};

export const amqpSettings: ProtocolSettings = {
  name: "amqp",
  title: "AMQP",
  usualPort: 5672,
  featureLevel: features.amqp.level,
  clientsFindLeaders: false,
  connectWith: (addresses) => addresses.map((address) => `amqp://${address}`).join(" "),
  management: AMQP_MANAGEMENT,
  settings,
};

export type AmqpConfig = SectionOf<typeof settings>;

export const amqpConfig = (config: HasProtocols): AmqpConfig =>
  sectionOf(config, { name: amqpSettings.name, settings });
