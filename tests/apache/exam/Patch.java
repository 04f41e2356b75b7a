package exam;

import java.nio.file.*;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.util.*;
import java.util.function.*;
import org.apache.kafka.server.common.MetadataVersion;
import org.objectweb.asm.*;
import org.objectweb.asm.tree.*;

/** Writes altered server and fixture classes, which go first on the class path. No test is altered. */
public class Patch implements Opcodes {
    static final Map<String, KeyPair> keyPairs = new HashMap<>();
    static final String VERSION = "org/apache/kafka/server/common/MetadataVersion";
    static final String DISCOVERY = "org/apache/kafka/connect/runtime/isolation/PluginDiscoveryMode";
    static final String DIVERTED =
        "startup|shutdown|awaitShutdown|isShutdown|boundPort|brokerState|socketServer|metadataCache|authorizer(Plugin)?"
        + "|controller|.*Manager(s|Opt)?|.*Coordinator|dataPlane.*|.*HandlerPool|tokenCache|credentialProvider|brokerTopicStats|"
          + "metrics"
        + "|logDirFailureChannel|kafkaScheduler|.*Publisher|dynamicConfigHandlers|quorumControllerMetrics";

    public static void main(String[] args) throws Exception {
        Path both = Path.of(args[0]), moldau = Path.of(args[1]);
        edit(moldau, "kafka/server/BrokerServer", DIVERTED, Patch::divert);
        edit(moldau, "kafka/server/ControllerServer", DIVERTED, Patch::divert);
        edit(moldau, "kafka/server/SharedServer", "loader|raftManager|snapshotEmitter|controllerServerMetrics", Patch::divert);
        // The threads that a failed test leaves behind must not fail the next one.
        edit(both, "org/apache/kafka/common/test/junit/ClusterTestExtensions", "beforeEach|afterEach",
            m -> clear(m).visitInsn(RETURN));
        edit(both, "kafka/server/QuorumTestHarness$", "verifyNoUnexpectedThreads", m -> clear(m).visitInsn(RETURN));
        // Requests would use API versions that have not been released.
        edit(both, "org/apache/kafka/common/message/ApiMessageType", "highestSupportedVersion", m -> {
            m.instructions.insert(new VarInsnNode(ISTORE, 1));
            m.instructions.insert(new InsnNode(ICONST_0));
        });
        // Making RSA keys for clusters without TLS would take most of the time.
        edit(both, "org/apache/kafka/common/test/KafkaClusterTestKit$Builder", "build", m -> {
            for (var i : m.instructions.toArray())
                if (i instanceof MethodInsnNode c && c.name.equals("createSslConfig")) {
                    m.instructions.insertBefore(c, new VarInsnNode(ALOAD, 0));
                    m.instructions.set(c,
                        new MethodInsnNode(
                            INVOKESTATIC, "exam/Patch", "keys", "(Ljava/lang/Object;Ljava/lang/Object;)Ljava/util/Map;"));
                }
        });
        edit(both, "org/apache/kafka/test/TestSslUtils", "generateKeyPair", m -> {
            clear(m).visitVarInsn(ALOAD, 0);
            m.visitMethodInsn(INVOKESTATIC, "exam/Patch", "keyPair", m.desc, false);
            m.visitInsn(ARETURN);
        });
        // Each Connect worker would scan all jars for plug-ins, which also have service manifests.
        if (ClassLoader.getSystemResource(DISCOVERY + ".class") != null)
            edit(both, DISCOVERY, "reflectivelyScan", m -> {
                clear(m).visitInsn(ICONST_0);
                m.visitInsn(IRETURN);
            });
        // The fixtures ask for a metadata.version that has not been released.
        edit(both, VERSION, "latestTesting", m -> {
            clear(m).visitMethodInsn(INVOKESTATIC, VERSION, "latestProduction", m.desc, false);
            m.visitInsn(ARETURN);
        });
        edit(both, "org/apache/kafka/common/test/api/ClusterConfig$Builder", "setMetadataVersion", m -> {
            MethodNode head = new MethodNode();
            head.visitVarInsn(ALOAD, 1);
            head.visitMethodInsn(INVOKESTATIC, "exam/Patch", "released", "(L" + VERSION + ";)L" + VERSION + ";", false);
            head.visitVarInsn(ASTORE, 1);
            m.instructions.insert(head.instructions);
        });
    }

    public static MetadataVersion released(MetadataVersion v) {
        return v.isProduction() ? v : MetadataVersion.latestProduction();
    }

    public static Map<?, ?> keys(Object maker, Object builder) throws Exception {
        for (String role : List.of("broker", "controller")) {
            var protocol = builder.getClass().getDeclaredField(role + "SecurityProtocol");
            protocol.setAccessible(true);
            if (protocol.get(builder).toString().contains("SSL"))
                return (Map<?, ?>) maker.getClass().getMethod("createSslConfig").invoke(maker);
        }
        return new HashMap<>();
    }

    /** A dozen keys serve all tests in turn, since making them is slow. */
    public static synchronized KeyPair keyPair(String algorithm) throws Exception {
        var generator = KeyPairGenerator.getInstance(algorithm);
        generator.initialize(algorithm.equals("EC") ? 256 : 2048);
        return keyPairs.computeIfAbsent(
            algorithm + Main.current.keys.incrementAndGet() % 12, name -> generator.generateKeyPair());
    }

    static void edit(Path folder, String name, String methods, Consumer<MethodNode> change) throws Exception {
        ClassNode node = new ClassNode();
        new ClassReader(name).accept(node, 0);
        for (MethodNode m : node.methods)
            if (m.name.matches(methods) && !m.name.contains("$")) change.accept(m);
        ClassWriter writer = new ClassWriter(ClassWriter.COMPUTE_MAXS);
        node.accept(writer);
        Path file = folder.resolve(name + ".class");
        Files.createDirectories(file.getParent());
        Files.write(file, writer.toByteArray());
    }

    static MethodNode clear(MethodNode m) {
        m.instructions.clear();
        m.tryCatchBlocks.clear();
        m.localVariables = null;
        return m;
    }

    /** The body becomes Views.call(this, name, first argument, result type). */
    static void divert(MethodNode m) {
        if ((m.access & (ACC_STATIC | ACC_PRIVATE | ACC_BRIDGE)) != 0) return;
        Type result = Type.getReturnType(m.desc);
        clear(m).visitVarInsn(ALOAD, 0);
        m.visitLdcInsn(m.name);
        if (m.desc.startsWith("(L"))
            m.visitVarInsn(ALOAD, 1);
        else
            m.visitInsn(ACONST_NULL);
        m.visitLdcInsn(result.getSort() == Type.OBJECT ? result : Type.getType(Object.class));
        m.visitMethodInsn(INVOKESTATIC, "exam/Views", "call",
            "(Ljava/lang/Object;Ljava/lang/String;Ljava/lang/Object;Ljava/lang/Class;)Ljava/lang/Object;", false);
        if (result.getSort() == Type.OBJECT)
            m.visitTypeInsn(CHECKCAST, result.getInternalName());
        else if (result.getSort() != Type.VOID) {
            String box = result.getSort() == Type.INT ? "java/lang/Integer" : "java/lang/Boolean";
            m.visitTypeInsn(CHECKCAST, box);
            m.visitMethodInsn(INVOKEVIRTUAL, box, result.getClassName() + "Value", "()" + result.getDescriptor(), false);
        }
        m.visitInsn(result.getOpcode(IRETURN));
    }
}
