import java.io.PrintStream;

/** Formats a node and starts it in the same JVM. The arguments are the cluster's ID and the settings file. */
public class Single {
    public static void main(String[] args) throws Exception {
        String[] format = {"format", "--ignore-formatted", "-t", args[0], "-c", args[1]};
        int code = (int) Class.forName("kafka.tools.StorageTool").getMethod("execute", String[].class, PrintStream.class).invoke(null, format, System.err);
        if (code != 0)
            System.exit(code);
        Class.forName("kafka.Kafka").getMethod("main", String[].class).invoke(null, (Object) new String[] {args[1]});
    }
}
