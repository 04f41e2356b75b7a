package exam;

import static java.util.concurrent.CompletableFuture.completedFuture;

import com.yammer.metrics.core.*;
import java.io.File;
import java.lang.reflect.*;
import java.util.*;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.*;
import kafka.server.*;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.acl.*;
import org.apache.kafka.common.internals.Plugin;
import org.apache.kafka.common.network.ListenerName;
import org.apache.kafka.common.security.authenticator.CredentialCache;
import org.apache.kafka.common.security.scram.internals.ScramMechanism;
import org.apache.kafka.common.security.token.delegation.internals.DelegationTokenCache;
import org.apache.kafka.controller.ResultOrError;
import org.apache.kafka.metadata.*;
import org.apache.kafka.security.CredentialProvider;
import org.apache.kafka.server.authorizer.*;
import org.apache.kafka.server.common.KRaftVersion;
import org.apache.kafka.server.metrics.KafkaYammerMetrics;
import org.apache.kafka.storage.internals.log.*;
import org.mockito.*;

/** Answers the tests' questions to a server object from moldau's files and responses. Any other question fails with INTERNALS. */
@SuppressWarnings("unchecked")
public class Views {
    static final Map<SharedServer, Node> nodes = new ConcurrentHashMap<>();

    interface Reply { Object to(Method method, Object[] args) throws Throwable; }

    static Error internals(Node n, String what) {
        n.owner.notes.add("INTERNALS " + what);
        return new LinkageError("INTERNALS " + what);
    }

    static <T> T view(Class<T> type, Reply reply) {
        var settings = Mockito.withSettings().stubOnly()
            .mockMaker(Modifier.isFinal(type.getModifiers()) ? MockMakers.INLINE : MockMakers.SUBCLASS);
        return Mockito.mock(type,
            settings.defaultAnswer(i -> i.getMethod().getName().equals("toString") ? type.getName() : reply.to(i.getMethod(), i.getArguments())));
    }

    static Object as(Class<?> type, Object value) {
        if (type == scala.collection.Seq.class) return scala.jdk.javaapi.CollectionConverters.asScala((List<?>) value);
        return type == Optional.class ? Optional.ofNullable(value) : type == scala.Option.class ? scala.Option.apply(value) : value;
    }

    static boolean calledFrom(String pattern) {
        return StackWalker.getInstance().walk(s -> s.anyMatch(f -> (f.getClassName() + "." + f.getMethodName()).matches(pattern)));
    }

    public static Object call(Object server, String name, Object argument, Class<?> type) throws Throwable {
        SharedServer shared = server instanceof BrokerServer b ? b.sharedServer()
            : server instanceof ControllerServer c ? c.sharedServer() : (SharedServer) server;
        Node n = nodes.computeIfAbsent(shared, Node::new);
        switch (name) {
            case "startup" -> {
                n.start(server instanceof BrokerServer);
                registerUncleanElections();
                if (server instanceof ControllerServer c) c.socketServerFirstBoundPortFuture().complete(n.firstPort());
            }
            case "shutdown" -> {
                boolean byTest = calledFrom("(org.apache.)?kafka.*Test(Helper)?[.$].*") && !calledFrom(".*tearDown");
                if (byTest && n.config.processRoles().size() == 2) throw internals(n, "stops one role of a combined node");
                n.stop(byTest);
            }
            case "awaitShutdown" -> { }
            default -> { return answer(n, "", name, new Object[] {argument}, type); }
        }
        return null;
    }

    static Object answer(Node n, String parent, String name, Object[] a, Class<?> type) throws Throwable {
        if (name.equals("loader") && !n.alive()) return null;
        switch (name) {
            case "socketServer", "dataPlaneRequestProcessor", "replicaManager", "logManager", "groupCoordinator", "transactionCoordinator",
                 "controller", "raftManager", "raftLog", "replicatedLog", "loader", "lifecycleManager", "client":
                return view(type, (m, args) -> answer(n, name + ".", m.getName(), args, m.getReturnType()));
            case "config": return n.config;
            case "getLog$default$2": return false; // Scala's default for isFuture
            case "isConsumerGroupProtocolEnabled":
                return Queries.feature(n, "group.version") > 0
                    && n.config.getList("group.coordinator.rebalance.protocols").contains("consumer");
            case "kraftVersion": return KRaftVersion.fromFeatureLevel(Queries.feature(n, "kraft.version"));
            case "leaderAndEpoch": return new org.apache.kafka.raft.LeaderAndEpoch(election(n).optionalLeaderId(), election(n).epoch());
            case "brokerId": return n.config.nodeId();
            case "isShutdown": return !n.alive();
            case "brokerState": return n.alive() ? BrokerState.RUNNING : BrokerState.NOT_RUNNING;
            case "brokerEpoch": return n.image().cluster().broker(n.config.nodeId()).epoch();
            case "boundPort": return n.ports.get(((ListenerName) a[0]).value());
            case "lastAppliedOffset": return n.image().offset();
            case "endOffset": return new org.apache.kafka.raft.LogOffsetMetadata(n.image().offset() + 1);
            case "metadataCache": return view(KRaftMetadataCache.class, (m, args) -> {
                var cache = new KRaftMetadataCache(n.config.nodeId(), () -> KRaftVersion.KRAFT_VERSION_0);
                cache.setImage(n.image());
                return m.invoke(cache, args);
            });
            case "isActive": return n.alive() && election(n).isLeader(n.config.nodeId());
            case "waitForReadyBrokers":
                n.await(() -> n.image().cluster().brokers().values().stream().filter(b -> !b.fenced()).count() >= (int) a[0]);
                return completedFuture(null);
            case "findAllTopicIds": return completedFuture(new HashMap<>(n.image().topics().topicNameToIdView()));
            case "findTopicIds": {
                var ids = n.image().topics().topicNameToIdView();
                return completedFuture(((Collection<String>) a[1]).stream()
                    .collect(Collectors.toMap(t -> t, t -> ResultOrError.of(ids.get(t)))));
            }
            case "groupMetadataTopicConfigs", "transactionTopicConfigs", "transactionStateTopicConfigs": {
                Properties p = new Properties();
                p.put("cleanup.policy", "compact");
                return p;
            }
            case "authorizerPlugin", "authorizer": {
                if (Objects.toString(n.config.originals().get("authorizer.class.name"), "").isEmpty()) return as(type, null);
                Authorizer acls = view(Authorizer.class, (m, args) -> answer(n, "authorizer.", m.getName(), args, m.getReturnType()));
                return as(type, Plugin.wrapInstance(acls, null, "authorizer.class.name"));
            }
            case "acls":
                return n.image().acls().acls().values().stream().map(acl -> acl.toBinding()).filter(((AclBindingFilter) a[0])::matches).toList();
            case "createAcls", "deleteAcls":
                try (Admin admin = Admin.create(Map.of("bootstrap.controllers", "localhost:" + n.firstPort()))) {
                    if (name.equals("createAcls")) {
                        admin.createAcls((List<AclBinding>) a[1]).all().get();
                        return ((List<?>) a[1]).stream().map(x -> completedFuture(AclCreateResult.SUCCESS)).toList();
                    }
                    List<Object> results = new ArrayList<>(); // tests wait until the brokers have dropped what these name
                    for (var filter : (List<AclBindingFilter>) a[1]) {
                        var deleted = admin.deleteAcls(List.of(filter)).all().get();
                        results.add(completedFuture(
                            new AclDeleteResult(deleted.stream().map(AclDeleteResult.AclBindingDeleteResult::new).toList())));
                    }
                    return results;
                }
            case "tokenCache": return view(DelegationTokenCache.class, (m, args) -> {
                var cache = new DelegationTokenCache(ScramMechanism.mechanismNames());
                n.image().delegationTokens().tokens().forEach((id, token) -> cache.addToken(id, token.tokenInformation()));
                return m.invoke(cache, args);
            });
            case "credentialProvider": return credentials(n);
            case "liveLogDirs":
                return as(type, n.logDirs().map(File::new).filter(d -> new File(d, "cleaner-offset-checkpoint").exists()).toList());
            case "getLog", "localLog", "localLogOrException":
                return as(type, a.length > 1 && (boolean) a[1] ? null : log(n, (TopicPartition) a[0]));
            case "onlinePartition", "getPartitionOrException": return as(type, partition(n, (TopicPartition) a[0]));
            default:
                if (calledFrom("kafka.server.\\w+Server.<init>")) return null;
                throw internals(n, parent + name);
        }
    }

    /** The tests keep a mechanism's cache, and poll it. */
    static CredentialProvider credentials(Node n) throws Exception {
        var provider = new CredentialProvider(List.of(), null);
        var field = CredentialProvider.class.getField("credentialCache");
        field.setAccessible(true);
        field.set(provider, view(CredentialCache.class, (cache, mechanism) -> view(CredentialCache.Cache.class, (m, args) -> {
            var users = new CredentialProvider(ScramMechanism.mechanismNames(), null);
            n.image().scram().mechanisms()
                .forEach((each, all) -> all.forEach((user, data) -> users.updateCredential(each, user, data.toCredential())));
            return m.invoke(cache.invoke(users.credentialCache, mechanism), args);
        })));
        return provider;
    }

    static void registerUncleanElections() throws Exception {
        var add = MetricsRegistry.class.getDeclaredMethod("getOrAdd", MetricName.class, Metric.class);
        add.setAccessible(true);
        add.invoke(KafkaYammerMetrics.defaultRegistry(),
            new MetricName("kafka.controller", "ControllerStats", "UncleanLeaderElectionsPerSec"),
            view(Meter.class, (m, args) -> m.getName().equals("count") ? uncleanElections() : null));
    }

    static long uncleanElections() {
        return nodes.values().stream().mapToLong(n -> n.metric("kafka_controller_controllerstats_uncleanleaderelections_total"))
            .max().orElseThrow();
    }

    static PartitionRegistration state(Node n, TopicPartition tp) throws Exception {
        var topic = n.image().topics().getTopic(tp.topic());
        return topic == null ? null : topic.partitions().get(tp.partition());
    }

    static Object partition(Node n, TopicPartition tp) throws Exception {
        if (!n.alive() || state(n, tp) == null || log(n, tp) == null) return null;
        return view(kafka.cluster.Partition.class, (m, a) -> as(m.getReturnType(), switch (m.getName()) {
            case "isLeader" -> state(n, tp).leader == n.config.nodeId();
            case "leaderLogIfLocal" -> state(n, tp).leader == n.config.nodeId() ? log(n, tp) : null;
            case "leaderReplicaIdOpt" -> state(n, tp).leader;
            case "getLeaderEpoch" -> state(n, tp).leaderEpoch;
            case "log", "localLogOrException" -> log(n, tp);
            default -> throw internals(n, "partition." + m.getName());
        }));
    }

    static org.apache.kafka.raft.ElectionState election(Node n) {
        var file = new File(n.config.metadataLogDir(), "__cluster_metadata-0/quorum-state");
        return new org.apache.kafka.raft.FileQuorumStateStore(file).readElectionState().orElse(org.apache.kafka.raft.ElectionState.withUnknownLeader(0, Set.of()));
    }

    static long endOffset(File folder) throws Exception {
        long end = 0;
        for (File segment : Node.files(folder, ".log")) {
            end = Long.parseLong(segment.getName().substring(0, 20));
            for (var batch : Node.batches(segment)) end = batch.nextOffset();
        }
        return end;
    }

    static UnifiedLog log(Node n, TopicPartition tp) {
        File folder = n.logDirs().map(d -> new File(d, tp.toString()).getAbsoluteFile()).filter(File::exists).findAny().orElse(null);
        return folder == null ? null : view(UnifiedLog.class, (m, a) -> switch (m.getName()) {
            case "dir" -> folder;
            case "parentDir" -> folder.getParent();
            case "size" -> Node.files(folder, ".log").stream().mapToLong(File::length).sum();
            case "numberOfSegments" -> Node.files(folder, ".log").size();
            case "logEndOffset" -> endOffset(folder);
            case "logStartOffset" -> Queries.offsets(n, tp, endOffset(folder)).logStartOffset();
            case "highWatermark" -> Queries.offsets(n, tp, endOffset(folder)).highWatermark();
            case "lastStableOffset" -> Queries.offsets(n, tp, endOffset(folder)).lastStableOffset();
            case "config" -> new LogConfig(Queries.settings(n, tp.topic()));
            default -> throw internals(n, "log." + m.getName());
        });
    }
}
