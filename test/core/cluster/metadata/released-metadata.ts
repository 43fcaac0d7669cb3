/**
 * Written by the first release (commit 3cdeabf), which reads and writes feature level 1: its founding record, commands,
 * and the snapshot after them.
 */
export const releasedFoundingRecord =
  '{"version":1,"clusterId":"cluster-1","founders":[{"nodeId":1,"incarnation":"disk-1","address":"host1:9701","peerAddress":"host1:9801","rack":"","replicaId":1},{"nodeId":2,"incarnation":"disk-2","address":"host2:9701","peerAddress":"host2:9801","rack":"","replicaId":2},{"nodeId":3,"incarnation":"disk-3","address":"host3:9701","peerAddress":"host3:9801","rack":"","replicaId":3}],"w":2,"r":2,"peerList":"1@host1:9801,2@host2:9801,3@host3:9801"}';

export const releasedCommands: readonly string[] = [
  '{"kind":"register-broker","broker":{"nodeId":4,"incarnation":"disk-4","address":"host4:9701","peerAddress":"host4:9801","rack":""},"version":1}',
  '{"kind":"create-topic","topicId":"id-of-orders","createdMs":5,"spec":{"name":"orders","partitions":2,"replicas":3,"writeQuorum":2,"readQuorum":2,"settings":{"retentionMs":0,"retentionBytes":0,"segmentBytes":134217728,"segmentAgeMs":0,"flush":"batch","flushIntervalMs":1000,"batchBytesMax":2097152}},"placements":[[1,2,3],[2,3,4]],"version":1}',
  '{"kind":"create-topic","topicId":"id-of-old","createdMs":6,"spec":{"name":"old","partitions":1,"replicas":3,"writeQuorum":2,"readQuorum":2,"settings":{"retentionMs":0,"retentionBytes":0,"segmentBytes":134217728,"segmentAgeMs":0,"flush":"batch","flushIntervalMs":1000,"batchBytesMax":2097152}},"placements":[[3,1,2]],"version":1}',
  '{"kind":"update-topic","name":"orders","topicId":"id-of-orders","partitionsBefore":2,"added":[[4,1,2]],"writeQuorum":3,"settings":{"retentionMs":60000},"version":1}',
  '{"kind":"register-broker","broker":{"nodeId":2,"incarnation":"disk-2-new","address":"host2:9701","peerAddress":"host2:9801","rack":""},"version":1}',
  '{"kind":"reserve-producer-ids","count":10,"version":1}',
  '{"kind":"init-producer","name":"billing-1","version":1}',
  '{"kind":"change-group","change":{"group":"billing","version":0,"coordinator":1,"strategy":"uniform","nowMs":1000,"entered":[{"memberId":"a","instanceId":"","clientId":"client of a","sessionTimeoutMs":10000,"topics":["orders"],"pattern":""},{"memberId":"b","instanceId":"","clientId":"client of b","sessionTimeoutMs":10000,"topics":["orders"],"pattern":""}],"topics":["orders"]},"version":1}',
  '{"kind":"change-group","change":{"group":"billing","version":1,"coordinator":1,"strategy":"uniform","nowMs":1000,"assigned":[["a",[1]],["b",[2,4]]]},"version":1}',
  '{"kind":"change-group","change":{"group":"idle","version":0,"coordinator":1,"strategy":"uniform","nowMs":1000,"newGeneration":true},"version":1}',
  '{"kind":"delete-group","name":"idle","expectedVersion":1,"version":1}',
  '{"kind":"delete-topic","name":"old","version":1}',
];

export const releasedSnapshot =
  '{"version":1,"clusterId":"cluster-1","nextReplicaId":22,"nextReplicaSetId":5,"brokers":[{"nodeId":1,"incarnation":"disk-1","address":"host1:9701","peerAddress":"host1:9801","rack":"","metadataReplicaId":1},{"nodeId":2,"incarnation":"disk-2-new","address":"host2:9701","peerAddress":"host2:9801","rack":"","metadataReplicaId":17},{"nodeId":3,"incarnation":"disk-3","address":"host3:9701","peerAddress":"host3:9801","rack":"","metadataReplicaId":3},{"nodeId":4,"incarnation":"disk-4","address":"host4:9701","peerAddress":"host4:9801","rack":"","metadataReplicaId":4}],"retired":[["disk-2",2]],"topics":[{"name":"orders","replicas":3,"writeQuorum":3,"readQuorum":2,"settings":{"retentionMs":60000,"retentionBytes":0,"segmentBytes":134217728,"segmentAgeMs":0,"flush":"batch","flushIntervalMs":1000,"batchBytesMax":2097152},"topicId":"id-of-orders","createdMs":5,"version":3,"rows":[[1,[5,1,18,2,7,3],2,2,[5,1,6,2,7,3]],[2,[19,2,9,3,10,4],2,2,[8,2,9,3,10,4]],[4,[14,4,15,1,20,2],3,2,[14,4,15,1,16,2]]]}],"producers":[12,[["billing-1",11,0]]],"groups":[4,[{"name":"billing","version":2,"begunAfter":0,"generation":1,"coordinator":1,"strategy":"uniform","topics":["orders"],"emptySinceMs":0,"subscriptions":[[["orders"],""]],"members":[["a","","client of a",10000,0],["b","","client of b",10000,0]],"owners":[1,0,1,2,1,1,4,1,1]}]]}';
