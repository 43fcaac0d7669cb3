import type { Edge } from "../../../api/edge.ts";
import { ADMIN_MS, LOOKUP_MS, type MethodRow, onlyFor, unary } from "../../../api/method-row.ts";
import { altersCluster, describesCluster } from "../../../api/security/needs.ts";
import { READ, writeOf } from "../../../api/security/usage.ts";
import { shortened } from "../../../base/shown.ts";
import { whole } from "../../../server/listener/grpc/method-rules.ts";
import { onCluster, onTopic } from "../../../server/routing/needs.ts";
import { backupService } from "../../../wire/services.ts";
import { IMPORTED_USERS_PER_REQUEST } from "../model/imported-users.ts";
import { mappingLimits } from "../model/mapping.ts";
import { mqttLimits } from "../model/mqtt-limits.ts";
import { mqttService } from "../model/mqtt-rpcs.ts";
import { importUsers } from "./import-users.ts";
import { listMappings, setMappings } from "./mappings/change-mappings.ts";
import * as mqttBackup from "./mqtt-backup-service.ts";
import type { MqttParts } from "./mqtt-parts.ts";
import type { MqttRouting } from "./mqtt-routing.ts";
import * as mqtt from "./mqtt-service.ts";

const adminMethods: readonly MethodRow<Edge & MqttRouting<MqttParts>>[] = onlyFor("clients", [
  unary(mqttService.ListMqttMappings, {
    deadlineMs: LOOKUP_MS,
    writes: false,
    needs: describesCluster,
    handle: listMappings,
  }),
  // A mapping decides who can read and write the messages of devices, so it needs the same permission as a rule.
  unary(mqttService.SetMqttMappings, {
    deadlineMs: ADMIN_MS,
    writes: true,
    needs: altersCluster,
    change: ({ mappings, defaultPartitions }) => ({
      mappings: mappings.slice(0, mappingLimits.mappings).map(({ filter, topic, partitions, levels }) => ({
        filter: shortened(filter),
        topic: shortened(topic),
        partitions,
        ...(levels.length > 0 && { levels: levels.slice(0, mqttLimits.nameLevels) }),
      })),
      defaultPartitions,
    }),
    handle: setMappings,
  }),
  unary(mqttService.GetMqttSummary, {
    deadlineMs: ADMIN_MS,
    writes: false,
    needs: describesCluster,
    handle: mqtt.getMqttSummary,
  }),
  unary(mqttService.ListMqttClients, {
    deadlineMs: ADMIN_MS,
    writes: false,
    needs: describesCluster,
    handle: mqtt.listMqttClients,
  }),
  unary(mqttService.ListMqttSharedGroups, {
    deadlineMs: ADMIN_MS,
    writes: false,
    needs: describesCluster,
    handle: mqtt.listMqttSharedGroups,
  }),
  unary(mqttService.GetMqttSharedGroup, {
    deadlineMs: ADMIN_MS,
    writes: false,
    needs: describesCluster,
    handle: mqtt.getMqttSharedGroup,
  }),
  // These two handlers leave out the content of a will or a message whose name the user may not read.
  unary(mqttService.GetMqttClient, {
    deadlineMs: ADMIN_MS,
    writes: false,
    needs: describesCluster,
    handle: mqtt.getMqttClient,
  }),
  unary(mqttService.ListMqttRetained, {
    deadlineMs: ADMIN_MS,
    writes: false,
    needs: describesCluster,
    handle: mqtt.listMqttRetained,
  }),
  unary(mqttService.DeleteMqttSession, {
    deadlineMs: ADMIN_MS,
    writes: true,
    needs: altersCluster,
    change: ({ clientId }) => ({ clientId: clientId.slice(0, mqttLimits.clientIdBytes) }),
    handle: mqtt.deleteMqttSession,
  }),
  unary(mqttService.DeleteMqttRetained, {
    deadlineMs: ADMIN_MS,
    writes: true,
    needs: altersCluster,
    change: ({ filter }) => ({ filter: shortened(filter) }),
    changed: whole,
    handle: mqtt.deleteMqttRetained,
  }),
  unary(mqttService.ImportMqttUsers, {
    deadlineMs: ADMIN_MS,
    writes: true,
    needs: altersCluster,
    carriesSecret: ({ users }) => users.some(({ passwordHash }) => passwordHash !== ""),
    change: ({ users, dryRun }) =>
      dryRun ? undefined : { users: users.slice(0, IMPORTED_USERS_PER_REQUEST).map(({ name }) => shortened(name)) },
    handle: importUsers,
  }),
]);

const backupMethods: readonly MethodRow<Edge & MqttRouting<MqttParts>>[] = [
  // The handler leaves out the topics that the user may not see.
  unary(backupService.ListMqttSources, {
    deadlineMs: ADMIN_MS,
    writes: false,
    needs: ({ withCoordinators }) => (withCoordinators ? [onCluster("describe")] : []),
    handle: mqttBackup.listSources,
  }),
  unary(backupService.ExportMqttRetained, {
    deadlineMs: ADMIN_MS,
    writes: false,
    needs: ({ topic }) => [onTopic("read", topic)],
    usage: {
      request: () => READ,
      response: ({ records, recordCount = 0 }) => ({ records: recordCount, bytes: records?.length ?? 0 }),
      pacesResponse: true,
    },
    handle: mqttBackup.exportRetained,
  }),
  unary(backupService.RestoreMqttRetained, {
    deadlineMs: ADMIN_MS,
    writes: true,
    needs: ({ topic }) => [onTopic("write", topic), onTopic("alter", topic)],
    usage: { request: ({ records }) => writeOf({ records: 0, bytes: records.length }) },
    contentPath: [3], // records
    handle: mqttBackup.restoreRetained,
  }),
  // The pages contain no payloads.
  unary(backupService.ExportMqttSessions, {
    deadlineMs: ADMIN_MS,
    writes: false,
    needs: describesCluster,
    handle: mqttBackup.exportSessions,
  }),
  unary(backupService.StageMqttSessions, {
    deadlineMs: ADMIN_MS,
    writes: true,
    needs: altersCluster,
    change: ({ coordinator, number }) => ({ coordinator, number }),
    handle: mqttBackup.stageSessions,
  }),
  unary(backupService.RestoreMqttSessions, {
    deadlineMs: ADMIN_MS,
    writes: true,
    needs: altersCluster,
    change: ({ coordinator }) => ({ coordinator }),
    handle: mqttBackup.restoreSessions,
  }),
];

export const mqttMethods = [...adminMethods, ...backupMethods];
