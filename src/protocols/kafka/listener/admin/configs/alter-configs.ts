import { QuireError } from "../../../../../base/errors.ts";
import { checkTopicName } from "../../../../../base/names.ts";
import { checkOwnedTopicChange } from "../../../../../base/queues/served-queue-guards.ts";
import { checkSchemasChange } from "../../../../../base/topics/schemas-topic.ts";
import { audited } from "../../../../../server/routing/audited.ts";
import { newestTopic } from "../../../../../server/routing/newest-topic.ts";
import { queueOwning } from "../../../../../server/routing/owner-permissions.ts";
import { updateTopic } from "../../../../../server/routing/topics.ts";
import type { AlterConfigsRequest, AlterConfigsResponse } from "../../../protocol/generated/alter-configs.ts";
import type {
  IncrementalAlterConfigsRequest,
  IncrementalAlterConfigsResponse,
} from "../../../protocol/generated/incremental-alter-configs.ts";
import type { KafkaCall, KafkaEdge } from "../../server/api.ts";
import { answerEach, checkCount, distinct, refuseRepeated } from "../admin-steps.ts";
import { needToAlter } from "../finer-rights.ts";
import { outcomeOf, refuse, SUCCESS, shortened } from "../refusal.ts";
import { auditedConfigs, type ConfigEdit, ConfigOperation, replacingEdits } from "./config-change.ts";
import { defaultsOf } from "./config-entries.ts";
import type { ConfigLog } from "./config-log.ts";
import { type ConfigResource, keyOfResource, kindOf } from "./config-resource.ts";
import { alterGroupConfigs } from "./group-configs.ts";
import { dependsOnPresent, keepingChangeOf } from "./kept-configs.ts";
import { defaultStateFor } from "./topic-configs.ts";

interface Alteration<Config> {
  readonly resources: readonly (ConfigResource & { readonly configs: readonly Config[] })[];
  readonly validateOnly: boolean;
}

export const alterConfigs = (
  edge: KafkaEdge,
  request: AlterConfigsRequest,
  call: KafkaCall,
  log: ConfigLog,
): Promise<AlterConfigsResponse> => alter(edge, request, replacingEdits, call, log);

export const incrementalAlterConfigs = (
  edge: KafkaEdge,
  request: IncrementalAlterConfigsRequest,
  call: KafkaCall,
  log: ConfigLog,
): Promise<IncrementalAlterConfigsResponse> => alter(edge, request, (edits) => edits, call, log);

async function alter<Config extends Omit<ConfigEdit, "configOperation">>(
  edge: KafkaEdge,
  { resources, validateOnly }: Alteration<Config>,
  editsOf: (configs: readonly Config[]) => readonly ConfigEdit[],
  call: KafkaCall,
  log: ConfigLog,
): Promise<AlterConfigsResponse> {
  const { routing } = edge;
  checkCount(resources.length, "resources");
  const responses = await answerEach(
    call,
    distinct(resources, keyOfResource),
    async ({ item: { configs, ...resource }, isRepeated }) => {
      const { resourceName: name } = resource;
      try {
        if (isRepeated) refuseRepeated(name);
        if (kindOf(resource) === "broker") {
          await checkBrokerEdits(editsOf(configs), call);
          return { ...resource, ...SUCCESS };
        }
        if (kindOf(resource) === "group") {
          await alterGroupConfigs(
            routing,
            { name, configs, replacesAll: editsOf === replacingEdits, validateOnly },
            call,
          );
          return { ...resource, ...SUCCESS };
        }
        const changing = await needToAlter(call, "alter-configs", { resource: "topic", name });
        await audited(
          call,
          validateOnly ? undefined : { topic: { name: shortened(name), configs: auditedConfigs(configs) } },
          async () => {
            checkTopicName(name);
            await editTopic(
              edge,
              { name, edits: editsOf(configs), replacesAll: editsOf === replacingEdits, validateOnly },
              changing,
              log,
            );
          },
        );
        return { ...resource, ...SUCCESS };
      } catch (thrown) {
        const outcome = outcomeOf(thrown);
        log.refused(call, name, outcome);
        return { ...resource, ...outcome };
      }
    },
  );
  return { responses };
}

interface TopicAlteration {
  readonly name: string;
  readonly edits: readonly ConfigEdit[];
  readonly replacesAll: boolean;
  readonly validateOnly: boolean;
}

/**
 * One of several simultaneous edits succeeds in each round. After the last round, the client gets a retriable error.
 */
const ATTEMPTS_MAX = 16;

/**
 * An edit that depends on the present settings, such as an append to a list, begins again if the topic changes
 * meanwhile.
 */
async function editTopic(
  edge: KafkaEdge,
  { name, edits, replacesAll, validateOnly }: TopicAlteration,
  call: KafkaCall,
  log: ConfigLog,
): Promise<void> {
  const { routing } = edge;
  for (let attempt = 1; ; attempt++) {
    const topic = await newestTopic(routing, name, call);
    const change = keepingChangeOf(edits, { topic, defaults: defaultStateFor(topic, defaultsOf(edge)) });
    if (validateOnly) checkOwnedTopicChange(queueOwning(routing.view, name), topic, change);
    if (validateOnly) checkSchemasChange(topic, change.settings);
    if (validateOnly) return;
    const kafkaConfigs = { ...topic.settings.kafkaConfigs, ...change.settings?.kafkaConfigs };
    const changed = { ...topic, ...change, settings: { ...topic.settings, ...change.settings, kafkaConfigs } };
    if (Object.keys(change).length === 0) return log.accepted(call, changed, edits);
    const isConditional = !replacesAll && edits.some(dependsOnPresent);
    try {
      await updateTopic(routing, name, isConditional ? { ...change, ifVersion: topic.version } : change, call);
      return log.accepted(call, changed, edits);
    } catch (thrown) {
      if (!(isConditional && thrown instanceof QuireError && thrown.reason === "CONFLICT") || attempt === ATTEMPTS_MAX)
        throw thrown;
    }
  }
}

/**
 * Deletions succeed, because nothing is set at run time. Kafka's tool for reassignments deletes the throttles of all
 * brokers when it ends.
 */
async function checkBrokerEdits(edits: readonly ConfigEdit[], call: KafkaCall): Promise<void> {
  await needToAlter(call, "alter-configs", { resource: "cluster" });
  if (edits.every(({ configOperation }) => configOperation === ConfigOperation.delete)) return;
  refuse("INVALID_REQUEST", "a broker reads its settings when it starts; change its settings file, and restart it");
}
