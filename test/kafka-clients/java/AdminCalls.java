import java.io.FileReader;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.acl.*;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.*;
import org.apache.kafka.common.quota.*;
import org.apache.kafka.common.resource.*;
import org.apache.kafka.common.serialization.*;

/**
 * Makes the calls of Admin that GUIs and operators use, and checks their effects. Prints "called NAME" for each different call.
 * The arguments are the addresses of three brokers, and a file with the login of an administrator.
 */
public class AdminCalls {
    private static final String TOPIC = "orders";
    private static final TopicPartition FIRST = new TopicPartition(TOPIC, 0);
    private static final TopicPartition SECOND = new TopicPartition(TOPIC, 1);
    private static final Properties settings = new Properties();
    private static Admin admin;

    public static void main(String[] args) throws Exception {
        try (var file = new FileReader(args[1])) {
            settings.load(file);
        }
        settings.put("bootstrap.servers", args[0]);
        var called = new HashSet<String>();
        try (var real = Admin.create(settings)) {
            admin = (Admin) Proxy.newProxyInstance(Admin.class.getClassLoader(), new Class<?>[] {Admin.class}, (self, method, values) -> {
                if (called.add(method.getName())) System.out.println("called " + method.getName());
                return method.invoke(real, values);
            });
            cluster();
            topics();
            transactions();
            reassignments();
            groups();
            access();
            deletions();
        }
    }

    private static void cluster() throws Exception {
        becomes(3, () -> admin.describeCluster().nodes().get().size());
        becomes(true, () -> admin.describeMetadataQuorum().quorumInfo().get().leaderId() == admin.describeCluster().controller().get().id());
        var quorum = admin.describeMetadataQuorum().quorumInfo().get();
        same(List.of(1, 2, 3), quorum.voters().stream().map(voter -> voter.replicaId()).sorted().toList());
        same(Set.of(1, 2, 3), quorum.nodes().keySet());
        var features = admin.describeFeatures().featureMetadata().get();
        same(features.supportedFeatures().get("quire.feature.level").maxVersion(), features.finalizedFeatures().get("quire.feature.level").maxVersionLevel());
    }

    private static void topics() throws Exception {
        admin.createTopics(List.of(new NewTopic(TOPIC, Map.of(0, List.of(1, 2))))).all().get();
        admin.createPartitions(Map.of(TOPIC, NewPartitions.increaseTo(2))).all().get();
        becomes(Set.of(TOPIC), () -> admin.listTopics().names().get());
        becomes(2, () -> partitions().size());
        var resource = new ConfigResource(ConfigResource.Type.TOPIC, TOPIC);
        var change = new AlterConfigOp(new ConfigEntry("retention.ms", "86400000"), AlterConfigOp.OpType.SET);
        admin.incrementalAlterConfigs(Map.of(resource, List.of(change))).all().get();
        becomes("86400000", () -> admin.describeConfigs(List.of(resource)).all().get().get(resource).get("retention.ms").value());
        becomes(List.of("1", "2", "3", TOPIC), () -> admin.listConfigResources().all().get().stream().map(ConfigResource::name).sorted().toList());
    }

    private static void transactions() throws Exception {
        long nowMs = System.currentTimeMillis();
        try (var producer = begin(nowMs)) {
            producer.commitTransaction();
            becomes(TransactionState.COMPLETE_COMMIT, () -> transaction().state());
        }
        try (var producer = begin(nowMs + 1)) {
            var open = transaction();
            same(List.of(TransactionState.ONGOING, Set.of(FIRST, SECOND)), List.of(open.state(), open.topicPartitions()));
            var listed = List.of(new TransactionListing("billing", open.producerId(), TransactionState.ONGOING));
            becomes(listed, () -> List.copyOf(admin.listTransactions().all().get()));
            var state = new ProducerState(open.producerId(), open.producerEpoch(), 0, nowMs + 1, OptionalInt.empty(), OptionalLong.of(1));
            same(List.of(state), admin.describeProducers(List.of(FIRST)).partitionResult(FIRST).get().activeProducers());
            same(1L, offset(SECOND, OffsetSpec.latest()));
            admin.abortTransaction(new AbortTransactionSpec(FIRST, open.producerId(), (short) open.producerEpoch(), 0)).all().get();
            becomes(2L, () -> offset(SECOND, OffsetSpec.latest()));
            isFenced(producer);
        }
        try (var producer = begin(nowMs)) {
            admin.fenceProducers(List.of("billing")).all().get();
            isFenced(producer);
        }
        try (var producer = begin(nowMs)) {
            admin.forceTerminateTransaction("billing").result().get();
            isFenced(producer);
        }
        fails(TransactionalIdNotFoundException.class, admin.describeTransactions(List.of("unknown")).all());
    }

    private static void reassignments() throws Exception {
        move(Map.of(FIRST, to(3, 2)));
        becomes(List.of(3, 2), () -> replicas(FIRST));
        var folder = admin.describeLogDirs(List.of(3)).allDescriptions().get().get(3).keySet().iterator().next();
        var replica = new TopicPartitionReplica(TOPIC, 0, 3);
        same(folder, admin.describeReplicaLogDirs(List.of(replica)).all().get().get(replica).getCurrentReplicaLogDir());
        fails(NoReassignmentInProgressException.class, admin.alterPartitionReassignments(Map.of(FIRST, Optional.empty())).all());
        fails(InvalidReplicaAssignmentException.class, admin.alterPartitionReassignments(Map.of(FIRST, to(3, 9))).all());
        move(Map.of(FIRST, to(3, 2, 1), SECOND, to(2, 1, 3)));
        becomes(List.of(2, 1, 3), () -> replicas(SECOND));
        move(Map.of(FIRST, to(1, 2, 3)));
        // The cluster may have moved the leader by itself.
        becomes(true, () -> admin.electLeaders(ElectionType.PREFERRED, Set.of(FIRST)).partitions().get().get(FIRST).map(ElectionNotNeededException.class::isInstance).orElse(true));
        becomes(true, () -> partitions().get(0).leader() != null && partitions().get(0).leader().id() == 1);
    }

    private static void groups() throws Exception {
        var group = List.of("shipping");
        var own = with(Map.of("group.id", "shipping", "group.instance.id", "one", "auto.offset.reset", "earliest", "isolation.level", "read_committed"));
        try (var consumer = new KafkaConsumer<>(own, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(TOPIC));
            var offsets = new ArrayList<Long>();
            becomes(true, () -> {
                consumer.poll(Duration.ofMillis(100)).forEach(record -> offsets.add(record.offset()));
                return consumer.assignment().size() == 2 && consumer.position(FIRST) == 4 && consumer.position(SECOND) == 4;
            });
            // Only the first transaction has committed, and its records have moved with their partitions.
            same(List.of(0L, 0L), offsets);
            consumer.commitSync();
        }
        becomes(group, () -> admin.listGroups().all().get().stream().map(GroupListing::groupId).toList());
        same(1, admin.describeClassicGroups(group).all().get().get("shipping").members().size());
        admin.removeMembersFromConsumerGroup("shipping", new RemoveMembersFromConsumerGroupOptions()).all().get();
        becomes(GroupState.EMPTY, () -> admin.describeConsumerGroups(group).all().get().get("shipping").groupState());
        admin.alterConsumerGroupOffsets("shipping", Map.of(FIRST, new OffsetAndMetadata(2))).all().get();
        admin.deleteConsumerGroupOffsets("shipping", Set.of(SECOND)).all().get();
        same(Map.of(FIRST, new OffsetAndMetadata(2)), admin.listConsumerGroupOffsets("shipping").partitionsToOffsetAndMetadata().get());
        admin.deleteConsumerGroups(group).all().get();
        becomes(0, () -> admin.listGroups().all().get().size());
    }

    private static void access() throws Exception {
        var credential = new ScramCredentialInfo(ScramMechanism.SCRAM_SHA_256, 4096);
        admin.alterUserScramCredentials(List.of(new UserScramCredentialUpsertion("ada", credential, "a-password-for-ada"))).all().get();
        same(List.of(credential), admin.describeUserScramCredentials(List.of("ada")).description("ada").get().credentialInfos());
        var entry = new AccessControlEntry("User:ada", "*", AclOperation.READ, AclPermissionType.ALLOW);
        var acl = new AclBinding(new ResourcePattern(ResourceType.TOPIC, TOPIC, PatternType.LITERAL), entry);
        admin.createAcls(List.of(acl)).all().get();
        same(List.of(acl), List.copyOf(admin.describeAcls(acl.toFilter()).values().get()));
        admin.deleteAcls(List.of(acl.toFilter())).all().get();
        same(0, admin.describeAcls(acl.toFilter()).values().get().size());
        var ada = new ClientQuotaEntity(Map.of("user", "ada"));
        admin.alterClientQuotas(List.of(new ClientQuotaAlteration(ada, List.of(new ClientQuotaAlteration.Op("producer_byte_rate", 1e6))))).all().get();
        same(Map.of(ada, Map.of("producer_byte_rate", 1e6)), admin.describeClientQuotas(ClientQuotaFilter.all()).entities().get());
    }

    private static void deletions() throws Exception {
        admin.deleteRecords(Map.of(FIRST, RecordsToDelete.beforeOffset(1))).all().get();
        same(1L, offset(FIRST, OffsetSpec.earliest()));
        admin.deleteTopics(List.of(TOPIC)).all().get();
        becomes(Set.of(), () -> admin.listTopics().names().get());
    }

    /** Returns a new producer whose open transaction has one record in each partition. */
    private static Producer<String, String> begin(long timestampMs) throws Exception {
        var producer = new KafkaProducer<>(with(Map.of("transactional.id", "billing")), new StringSerializer(), new StringSerializer());
        producer.initTransactions();
        producer.beginTransaction();
        for (int partition : List.of(0, 1)) producer.send(new ProducerRecord<>(TOPIC, partition, timestampMs, "key", "value")).get();
        return producer;
    }

    private static void isFenced(Producer<String, String> producer) {
        try {
            producer.commitTransaction();
        } catch (ProducerFencedException expected) {
            return;
        }
        throw new AssertionError("the producer has committed");
    }

    private static TransactionDescription transaction() throws Exception {
        return admin.describeTransactions(List.of("billing")).description("billing").get();
    }

    private static long offset(TopicPartition partition, OffsetSpec spec) throws Exception {
        return admin.listOffsets(Map.of(partition, spec), new ListOffsetsOptions(IsolationLevel.READ_COMMITTED)).partitionResult(partition).get().offset();
    }

    private static List<TopicPartitionInfo> partitions() throws Exception {
        return admin.describeTopics(List.of(TOPIC)).allTopicNames().get().get(TOPIC).partitions();
    }

    private static List<Integer> replicas(TopicPartition partition) throws Exception {
        return partitions().get(partition.partition()).replicas().stream().map(Node::id).toList();
    }

    private static Optional<NewPartitionReassignment> to(Integer... brokers) {
        return Optional.of(new NewPartitionReassignment(List.of(brokers)));
    }

    private static void move(Map<TopicPartition, Optional<NewPartitionReassignment>> targets) throws Exception {
        admin.alterPartitionReassignments(targets).all().get();
        becomes(Map.of(), () -> admin.listPartitionReassignments().reassignments().get());
    }

    private static Properties with(Map<String, String> further) {
        var all = (Properties) settings.clone();
        all.putAll(further);
        return all;
    }

    private static void same(Object expected, Object actual) {
        if (!expected.equals(actual)) throw new AssertionError("expected " + expected + ", but got " + actual);
    }

    private static void becomes(Object expected, Callable<Object> ask) throws Exception {
        long endNanos = System.nanoTime() + Duration.ofMinutes(1).toNanos();
        Object actual;
        while (!expected.equals(actual = ask.call()) && System.nanoTime() < endNanos) Thread.sleep(100);
        same(expected, actual);
    }

    private static void fails(Class<?> expected, KafkaFuture<?> future) throws Exception {
        try {
            same(expected, future.get());
        } catch (ExecutionException thrown) {
            same(expected, thrown.getCause().getClass());
        }
    }
}
