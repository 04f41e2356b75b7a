// Who may do what: every API by users who have one right each, on moldau and on Apache Kafka: Rights MOLDAU_PORT KAFKA_PORT
//
// Topics, groups and transactional ids begin with "r", and so does every entry's prefix; '%' is a number of its own for each
// request, 'T' a topic and 'G' a group that are there.
import com.fasterxml.jackson.databind.JsonNode;
import java.util.*;
import org.apache.kafka.common.message.*;

public class Rights extends Differential {
    static final int TOPIC = 2, GROUP = 3, CLUSTER = 4, TXN = 5, TOKEN = 6, USER = 7;
    static final int ALL = 2, READ = 3, WRITE = 4, CREATE = 5, DELETE = 6, ALTER = 7, DESCRIBE = 8, ACTION = 9, SEE = 10, SET = 11, IDEMPOTENT = 12, MAKE_TOKENS = 13, SEE_TOKENS = 14, TWO_PHASE = 15;
    static final int LITERAL = 3, PREFIXED = 4, DENY = 2, ALLOW = 3;
    static final String[] TYPES = {"", "", "topic", "group", "cluster", "transaction"};

    record Entry(int type, int pattern, String name, int operation, int permission, String host) {
        static Entry of(int type, int operation) {
            return new Entry(type, type == CLUSTER ? LITERAL : PREFIXED, type == CLUSTER ? "kafka-cluster" : "r", operation, ALLOW, "*");
        }
    }
    static final Map<String, List<Entry>> people = new LinkedHashMap<>();
    static void person(String what, Entry... has) { people.put(what, List.of(has)); }
    static {
        person("nothing");
        int[][] operations = {{}, {}, {ALL, READ, WRITE, CREATE, DELETE, ALTER, DESCRIBE, SEE, SET}, {ALL, READ, DELETE, DESCRIBE, SEE, SET},
            {ALL, CREATE, ALTER, DESCRIBE, ACTION, SEE, SET, IDEMPOTENT, DELETE}, {ALL, WRITE, DESCRIBE, TWO_PHASE}};
        for (int t = TOPIC; t <= TXN; t++)
            for (int o : operations[t]) person(TYPES[t] + " " + o, Entry.of(t, o));
        for (int o : operations[TOPIC]) person("groups and topic " + o, Entry.of(GROUP, ALL), Entry.of(TOPIC, o));
        Entry[] all = {Entry.of(TOPIC, ALL), Entry.of(GROUP, ALL), Entry.of(CLUSTER, ALL), Entry.of(TXN, ALL)};
        person("everything", all);
        for (int o : new int[] {ALL, READ, DESCRIBE, WRITE})
            person("all but " + o + " of one topic", all[0], all[1], all[2], all[3], new Entry(TOPIC, LITERAL, "r-one", o, DENY, "*"));
        person("from elsewhere", new Entry(TOPIC, PREFIXED, "r", ALL, ALLOW, "10.9.8.7"), new Entry(CLUSTER, LITERAL, "kafka-cluster", ALL, ALLOW, "127.0.0.1"));
        person("from a range", new Entry(TOPIC, PREFIXED, "r", ALL, ALLOW, "127.0.0.0/8"), new Entry(TOPIC, PREFIXED, "r", WRITE, DENY, "127.0.0.0/31"),
            new Entry(TOPIC, PREFIXED, "r", READ, DENY, "127.0.0.2/31"), new Entry(GROUP, PREFIXED, "r", ALL, ALLOW, "::/0"));
        for (int o : new int[] {MAKE_TOKENS, SEE_TOKENS, ALL}) person("user " + o, new Entry(USER, LITERAL, "User:admin", o, ALLOW, "*"));
        person("tokens", new Entry(TOKEN, LITERAL, "*", DESCRIBE, ALLOW, "*"));
        person("any topic", new Entry(TOPIC, LITERAL, "*", WRITE, ALLOW, "*"), new Entry(TOPIC, PREFIXED, "r-o", WRITE, DENY, "*"));
    }

    static {
        for (String p : new String[] {"1", "2"})
            for (String f : new String[] {"errorCode", "errorMessage"}) except("CreateAcls", "as 2,'r'," + p + ",'User:a'", f, "Kafka has no error of its own for it");
        for (String t : new String[] {"r-one", "other"}) except("IncrementalAlterConfigs", "8 of " + t, "errorMessage", "Kafka says no word about loggers");
    }

    static {
        except("DescribeUserScramCredentials", "all", "", "Kafka never answers");
        except("DescribeUserScramCredentials", "one", "user", "Kafka leaves the name out");
    }

    // Requests that change nothing on the way of others, in all versions.
    static void requests() throws Exception {
        for (String t : new String[] {"r-one", "other"}) {
            String parts = "partitions:[{partitionIndex:0", named = "[{name:'" + t + "'," + parts;
            each("Produce", v -> one("Produce", v, "to " + t, "{acks:-1,timeoutMs:5000,topicData:[{" + (v < 13 ? "name:'" + t + "'" : "topicId:'$id:" + t + "'")
                + ",partitionData:[{index:0,records:'@one'}]}]}"));
            each("Fetch", v -> one("Fetch", v, "from " + t, "{maxWaitMs:0,minBytes:0,maxBytes:100000,topics:[{" + (v < 13 ? "topic:'" + t + "'" : "topicId:'$id:" + t + "'")
                + ",partitions:[{partition:0,fetchOffset:0,partitionMaxBytes:1000}]}]}"));
            all("ListOffsets", "of " + t, "{replicaId:-1,topics:" + named + ",timestamp:-2}]}]}");
            all("Metadata", "of " + t, "{topics:[{name:'" + t + "'}],allowAutoTopicCreation:false,includeTopicAuthorizedOperations:true,includeClusterAuthorizedOperations:true}");
            all("Metadata", "of old " + t, "{topics:[{name:'" + t + "'}]}");
            each("Metadata", v -> { if (v >= 12) one("Metadata", v, "of id " + t, "{topics:[{topicId:'$id:" + t + "',name:null}],allowAutoTopicCreation:false,includeTopicAuthorizedOperations:true}"); });
            all("DescribeTopicPartitions", "of " + t, "{topics:[{name:'" + t + "'},{name:'r-two'},{name:'rx'}],responsePartitionLimit:10}");
            all("OffsetForLeaderEpoch", "of " + t, "{replicaId:-1,topics:[{topic:'" + t + "',partitions:[{partition:0,leaderEpoch:0}]}]}");
            all("DescribeProducers", "of " + t, "{topics:[{name:'" + t + "',partitionIndexes:[0]}]}");
            all("DeleteRecords", "of " + t, "{timeoutMs:5000,topics:" + named + ",offset:0}]}]}");
            for (String g : new String[] {"r-group", "other"}) {
                String ids = "{groupId:'" + g + "',generationIdOrMemberEpoch:-1,memberId:'',topics:[{";
                each("OffsetCommit", v -> one("OffsetCommit", v, "of " + t + " by " + g, ids + (v < 10 ? "name:'" + t + "'" : "topicId:'$id:" + t + "'") + "," + parts + ",committedOffset:3}]}]}"));
                each("OffsetFetch", v -> one("OffsetFetch", v, "of " + t + " by " + g, v < 8 ? "{groupId:'" + g + "',topics:[{name:'" + t + "',partitionIndexes:[0]},{name:'r-two',partitionIndexes:[0]}]}"
                    : "{groups:[{groupId:'" + g + "',topics:[{" + (v < 10 ? "name:'" + t + "'" : "topicId:'$id:" + t + "'") + ",partitionIndexes:[0]}]}]}"));
                all("OffsetDelete", "of " + t + " by " + g, "{groupId:'" + g + "',topics:" + named + "}]}]}");
            }
            for (int type : new int[] {2, 4, 8, 16, 32}) {
                String name = type == 2 ? t : type == 32 ? t.equals("other") ? "other" : "r-group" : type == 16 ? "m" : "1";
                all("DescribeConfigs", type + " of " + t, "{resources:[{resourceType:" + type + ",resourceName:'" + name + "',configurationKeys:['nothing']}]}");
                String changes = "{resources:[{resourceType:" + type + ",resourceName:'" + name + "',configs:[]}],validateOnly:true}";
                if (type != 8) all("AlterConfigs", type + " of " + t, changes);
                all("IncrementalAlterConfigs", type + " of " + t, changes);
            }
        }
        all("Metadata", "of all", "{topics:null,allowAutoTopicCreation:false}");
        all("Metadata", "of what is missing", "{topics:[{name:'r-missing'},{name:'missing'}],allowAutoTopicCreation:false}");
        all("DescribeTopicPartitions", "of all", "{topics:[],responsePartitionLimit:10}");
        for (String g : new String[] {"r-group", "other"}) {
            each("FindCoordinator", v -> one("FindCoordinator", v, "of " + g, v < 4 ? "{key:'" + g + "'}" : "{keyType:0,coordinatorKeys:['" + g + "','r-x']}"));
            all("Heartbeat", "by " + g, "{groupId:'" + g + "',generationId:1,memberId:'m'}");
            all("JoinGroup", "by " + g, "{groupId:'" + g + "',sessionTimeoutMs:10000,rebalanceTimeoutMs:1000,memberId:'m',protocolType:'consumer',protocols:[{name:'range',metadata:''}]}");
            all("SyncGroup", "by " + g, "{groupId:'" + g + "',generationId:1,memberId:'m'}");
            each("LeaveGroup", v -> one("LeaveGroup", v, "by " + g, "{groupId:'" + g + "'," + (v < 3 ? "memberId:'m'" : "members:[{memberId:'m'}]") + "}"));
            all("DescribeGroups", "of " + g, "{groups:['" + g + "','r-x']}");
            all("DescribeGroups", "and rights of " + g, "{groups:['" + g + "'],includeAuthorizedOperations:true}");
        }
        each("OffsetFetch", v -> { if (v >= 2 && v < 8) one("OffsetFetch", v, "of all", "{groupId:'r-group',topics:null}"); else if (v >= 8) one("OffsetFetch", v, "of all", "{groups:[{groupId:'r-group',topics:null}]}"); });
        all("ListGroups", "all", "{}");
        all("InitProducerId", "without an id", "{transactionalId:null,transactionTimeoutMs:1000}");
        for (String api : new String[] {"DescribeCluster"}) all(api, "with rights", "{includeClusterAuthorizedOperations:true}");
        all("DescribeLogDirs", "all", "{topics:[]}");
        all("AlterReplicaLogDirs", "to nowhere", "{dirs:[{path:'/nowhere',topics:[{name:'r-one',partitions:[0]}]}]}");
        all("DescribeAcls", "of a topic", "{resourceTypeFilter:2,resourceNameFilter:'nothing',patternTypeFilter:3,principalFilter:null,hostFilter:null,operation:1,permissionType:1}");
        all("CreateAcls", "that cannot be", "{creations:[{resourceType:2,resourceName:'',resourcePatternType:3,principal:'User:a',host:'*',operation:3,permissionType:3}]}");
        all("DeleteAcls", "that are not there", "{filters:[{resourceTypeFilter:2,resourceNameFilter:'nothing',patternTypeFilter:3,principalFilter:null,hostFilter:null,operation:1,permissionType:1}]}");
        all("DescribeClientQuotas", "all", "{components:[],strict:false}");
        all("AlterClientQuotas", "of a user", "{entries:[{entity:[{entityType:'user',entityName:'x'}],ops:[{key:'producer_byte_rate',value:1e9}]}],validateOnly:true}");
        kafka.timeoutMs = SILENCE_MS;
        all("DescribeUserScramCredentials", "all", "{users:null}");
        kafka.timeoutMs = TIMEOUT_MS;
        all("DescribeUserScramCredentials", "one", "{users:[{name:'a'}]}");
        all("AlterUserScramCredentials", "of who is not there", "{deletions:[{name:'a',mechanism:1},{name:'b',mechanism:1}],upsertions:[]}");
        tokens();
        streams();
        all("ListPartitionReassignments", "all", "{timeoutMs:1000,topics:null}");
        all("DescribeQuorum", "of nothing", "{topics:[]}");
        all("ElectLeaders", "of one", "{electionType:0,topicPartitions:[{topic:'r-one',partitions:[0]}],timeoutMs:1000}");
        all("UnregisterBroker", "77", "{brokerId:77}");
        all("UnregisterController", "77", "{controllerId:77}");
        all("UpdateFeatures", "of what is not there", "{timeoutMs:1000,featureUpdates:[{feature:'no.such',maxVersionLevel:1,upgradeType:1}],validateOnly:true}");
        all("ListConfigResources", "all", "{resourceTypes:[16]}");
        all("WriteTxnMarkers", "for nobody", "{markers:[{producerId:-1,producerEpoch:0,transactionResult:false,topics:[{name:'r-one',partitionIndexes:[0]}],coordinatorEpoch:0}]}");
        all("CreatePartitions", "no more", "{topics:[{name:'r-one',count:2,assignments:null},{name:'other',count:2,assignments:null}],timeoutMs:5000,validateOnly:true}");
    }
    // r-streams is an empty streams group that reads r-one. Joins that are allowed fail, since they have no rebalance timeout.
    static String streamsJoin(String group, String topic, String more) {
        return "{groupId:'" + group + "',memberId:'m',activeTasks:[],standbyTasks:[],warmupTasks:[]," + more
            + "topology:{subtopologies:[{subtopologyId:'0',sourceTopics:['" + topic + "']}]}}";
    }
    static void streams() throws Exception {
        for (String g : new String[] {"r-streams", "other"}) {
            for (String t : new String[] {"r-one", "other"}) top("StreamsGroupHeartbeat", "of " + t + " by " + g, streamsJoin(g, t, ""));
            top("StreamsGroupDescribe", "of " + g, "{groupIds:['" + g + "'],includeAuthorizedOperations:true}");
            top("StreamsGroupTopologyDescriptionUpdate", "by " + g, "{groupId:'" + g + "',memberId:'m'}");
        }
    }
    // The super user has one that everybody may renew, and one for himself. What others make is nobody's business here.
    static void tokens() throws Exception {
        String admin = "[{principalType:'User',principalName:'admin'}]";
        all("DescribeDelegationToken", "of the super user", "{owners:" + admin + "}");
        all("DescribeDelegationToken", "of nobody", "{owners:[]}");
        all("DescribeDelegationToken", "of a stranger", "{owners:[{principalType:'User',principalName:'x'},{principalType:'Group',principalName:'admin'}]}");
        for (String t : new String[] {"own", "open"})
            for (int ms : new int[] {-1, 0, 60000}) all("RenewDelegationToken", t + " by " + ms, "{hmac:'$" + t + "',renewPeriodMs:" + ms + "}");
        all("ExpireDelegationToken", "own", "{hmac:'$own',expiryTimePeriodMs:3600000}");
        for (String api : new String[] {"Renew", "Expire"}) all(api + "DelegationToken", "what is not there", "{hmac:'nothing'}");
        all("CreateDelegationToken", "to be renewed by a group", "{renewers:[{principalType:'Group',principalName:'g'}],maxLifetimeMs:1000}");
        all("CreateDelegationToken", "for oneself", "{renewers:[{principalType:'User',principalName:'x'}],maxLifetimeMs:100000}");
        each("CreateDelegationToken", v -> { if (v >= 3) one("CreateDelegationToken", v, "for another", "{ownerPrincipalType:'User',ownerPrincipalName:'admin',renewers:[],maxLifetimeMs:-1}"); });
    }
    static void makeTokens() throws Exception {
        all("DescribeDelegationToken", "all of none", "{owners:null}");
        for (String t : new String[] {"own", "open"}) {
            StringBuilder renewers = new StringBuilder();
            for (int i = 0; i < people.size() && t.equals("open"); i++) renewers.append(i == 0 ? "" : ",").append("{principalType:'User',principalName:'u" + i + "'}");
            top("CreateDelegationToken", t, "{renewers:[" + renewers + "],maxLifetimeMs:-1}");
            keep(t, "/hmac");
        }
    }
    // Those that make and delete topics and groups.
    static void changes() throws Exception {
        all("CreateTopics", "two", "{topics:[{name:'r%',numPartitions:1,replicationFactor:1},{name:'n%',numPartitions:1,replicationFactor:1}],timeoutMs:5000}");
        for (String t : new String[] {"r-gone", "gone"})
            each("DeleteTopics", v -> {
                // The super user's connection makes it.
                for (int by = 0; by < (v < 6 ? 1 : 2); by++) {
                    other();
                    create(t);
                    other();
                    one("DeleteTopics", v, (by == 0 ? "named " : "by id ") + t, v < 6 ? "{topicNames:['" + t + "'],timeoutMs:5000}"
                        : by == 0 ? "{topics:[{name:'" + t + "'}],timeoutMs:5000}" : "{topics:[{topicId:'$id:" + t + "',name:null}],timeoutMs:5000}");
                }
            });
        all("DeleteGroups", "two", "{groupsNames:['r-nobody','nobody']}");
        other();
        catchUp();
        other();
    }

    // Kafka's broker applies the controller's changes later, but in order: once it has a new entry, it has all that came before.
    static void catchUp() throws Exception {
        String name = "after-" + ++marks;
        give("marker", List.of(new Entry(GROUP, LITERAL, name, READ, ALLOW, "*")));
        DescribeAclsRequestData q = new DescribeAclsRequestData().setResourceNameFilter(name).setPrincipalFilter(null).setHostFilter(null)
            .setResourceTypeFilter((byte) 1).setPatternTypeFilter((byte) 1).setOperation((byte) 1).setPermissionType((byte) 1);
        long end = System.nanoTime() + 120_000_000_000L;
        for (Side s : List.of(kafka, moldau))
            while (s.exchange(ApiMessageType.DESCRIBE_ACLS, (short) 3, q).path("resources").isEmpty()) {
                if (System.nanoTime() > end) throw new IllegalStateException(s.name + " does not catch up with its controller");
                Thread.sleep(5);
            }
    }
    static int marks;

    // Made as a super user, whose connection is the one in use. Its id is the controller's word: Kafka's broker may still tell the last one's.
    static void create(String topic) throws Exception {
        for (Side s : List.of(kafka, moldau)) {
            CreateTopicsRequestData q = new CreateTopicsRequestData().setTimeoutMs(5000);
            q.topics().add(new CreateTopicsRequestData.CreatableTopic().setName(topic).setNumPartitions(1).setReplicationFactor((short) 1));
            JsonNode n = s.exchange(ApiMessageType.CREATE_TOPICS, (short) 7, q);
            int error = n.at("/topics/0/errorCode").asInt(-1);
            if (error != 0 && error != 36) throw new IllegalStateException(s.name + " makes no topic: " + n);
            if (error == 0) s.vars.put("id:" + topic, n.at("/topics/0/topicId"));
            else s.topicId(topic);
        }
    }
    static void give(String name, List<Entry> entries) throws Exception {
        CreateAclsRequestData q = new CreateAclsRequestData();
        for (Entry e : entries)
            q.creations().add(new CreateAclsRequestData.AclCreation().setResourceType((byte) e.type).setResourceName(e.name).setResourcePatternType((byte) e.pattern)
                .setPrincipal("User:" + name).setHost(e.host).setOperation((byte) e.operation).setPermissionType((byte) e.permission));
        for (Side s : List.of(kafka, moldau)) {
            JsonNode n = s.exchange(ApiMessageType.CREATE_ACLS, (short) 3, q);
            for (JsonNode r : n.path("results"))
                if (r.path("errorCode").asInt(-1) != 0) throw new IllegalStateException(s.name + " takes no entry: " + n);
        }
    }
    // Kafka's broker has its copy of the lists a little later than the controller.
    static void settle(int entries) throws Exception {
        DescribeAclsRequestData q = new DescribeAclsRequestData().setResourceNameFilter(null).setPrincipalFilter(null).setHostFilter(null).setResourceTypeFilter((byte) 1).setPatternTypeFilter((byte) 1).setOperation((byte) 1).setPermissionType((byte) 1);
        for (Side s : List.of(kafka, moldau))
            for (int i = 0;; i++) {
                int n = 0;
                for (JsonNode r : s.exchange(ApiMessageType.DESCRIBE_ACLS, (short) 3, q).path("resources")) n += r.path("acls").size();
                if (n == entries) break;
                if (i == 1000) throw new IllegalStateException(s.name + " has " + n + " entries, not " + entries);
                Thread.sleep(10);
            }
    }

    public static void main(String[] a) throws Exception {
        moldau = new Side("moldau", Integer.parseInt(a[0]));
        kafka = new Side("Kafka", Integer.parseInt(a[1]));
        Set<String> some = new HashSet<>(Arrays.asList(a).subList(2, a.length));
        user = "admin";
        ordered = false; // those that are denied come as a hash table has them
        start();
        records.put("one", bytes(org.apache.kafka.common.record.internal.MemoryRecords.withRecords(org.apache.kafka.common.compress.Compression.NONE, rec(1))));
        for (String t : new String[] {"r-one", "r-two", "other"}) create(t);
        int entries = 0, n = 0;
        for (Map.Entry<String, List<Entry>> p : people.entrySet()) {
            give("u" + n++, p.getValue());
            entries += p.getValue().size();
        }
        makeTokens();
        settle(entries);
        top("StreamsGroupHeartbeat", "join", streamsJoin("r-streams", "r-one", "rebalanceTimeoutMs:1000,"));
        top("StreamsGroupHeartbeat", "leave", "{groupId:'r-streams',memberId:'m',memberEpoch:-1}");
        all("DescribeAcls", "of topics", "{resourceTypeFilter:2,resourceNameFilter:'r-one',patternTypeFilter:2,principalFilter:null,hostFilter:null,operation:1,permissionType:1}");
        all("DescribeAcls", "of one user", "{resourceTypeFilter:1,resourceNameFilter:null,patternTypeFilter:1,principalFilter:'User:u5',hostFilter:null,operation:1,permissionType:1}");
        for (String host : new String[] {"", "/", "10.0.0.0/33", "::/129", "010.0.0.0/8", "[::1]/128"})
            top("CreateAcls", "from " + host, "{creations:[{resourceType:3,resourceName:'h',resourcePatternType:3,principal:'User:a',host:'" + host + "',operation:3,permissionType:3}]}");
        for (int v = 1; v <= 3; v++)
            for (String bad : new String[] {"9,'r',3,'User:a'", "2,'r',1,'User:a'", "2,'r',2,'User:a'", "4,'r',3,'User:a'", "2,'',3,'User:a'", "2,'r',3,'a'", "2,'r',3,''", "2,'r',3,'User:'"}) {
                String[] f = bad.split(",");
                one("CreateAcls", v, "as " + bad, "{creations:[{resourceType:" + f[0] + ",resourceName:" + f[1] + ",resourcePatternType:" + f[2] + ",principal:" + f[3]
                    + ",host:'*',operation:3,permissionType:3}]}");
            }
        other(); // the super user's connection rests
        n = 0;
        for (String what : people.keySet()) {
            user = "u" + n++;
            if (!some.isEmpty() && !some.contains(what)) continue;
            reconnect();
            int before = failed;
            ends = !what.equals("nothing") && !what.equals("everything");
            requests();
            changes();
            if (failed > before) System.out.println("    by who has " + what);
            if (failed > before) reported.clear();
        }
        reconnect();
        other();
        user = "admin";
        all("DeleteAcls", "of all but prefixes", "{filters:[{resourceTypeFilter:2,resourceNameFilter:'r-one',patternTypeFilter:3,principalFilter:null,hostFilter:null,operation:1,permissionType:1},"
            + "{resourceTypeFilter:2,resourceNameFilter:null,patternTypeFilter:3,principalFilter:null,hostFilter:null,operation:1,permissionType:2}]}");
        System.out.println(passed + " passed, " + failed + " failed");
        System.exit(failed > 0 || passed == 0 ? 1 : 0);
    }
}
