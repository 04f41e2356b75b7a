import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.Scanner;

/** Runs many of Apache Kafka's tools in one process: a line is a class and its arguments, tabs between; the answer is
 *  the exit code and the lengths of what it said to stdout and stderr, then those bytes. The code -1 says that the tool
 *  has ended this process, whose exit code then counts. */
public class Tools {
    // The same streams for all tools, since Scala keeps the first that it sees.
    private static final ByteArrayOutputStream out = new ByteArrayOutputStream(), err = new ByteArrayOutputStream();
    private static int[] ended; // exit code and lengths; what is said after that is of this program's making

    private static void end(int code) {
        System.out.flush();
        System.err.flush();
        if (ended == null)
            ended = new int[] {code, out.size(), err.size()};
    }

    /** Tools end their process, most of them through Kafka's class Exit. That is refused, which most take for a failure. */
    private static void refuseExits() throws ReflectiveOperationException {
        String exit = "org.apache.kafka.common.utils.internals.Exit"; // the jars are not there at compile time
        Class<?> procedure = Class.forName(exit + "$Procedure");
        Object refusal = java.lang.reflect.Proxy.newProxyInstance(procedure.getClassLoader(), new Class<?>[] {procedure}, (_, _, args) -> {
            end((Integer) args[0]);
            throw new SecurityException();
        });
        for (String setter : new String[] {"setExitProcedure", "setHaltProcedure"})
            Class.forName(exit).getMethod(setter, procedure).invoke(null, refusal);
    }

    /** A console client closes its connection in a shutdown hook, which has to run before the next tool does. */
    private static void runShutdownHooks() throws ReflectiveOperationException {
        if (System.getenv("TOOLS_INPUT") == null)
            return;
        var hooks = Class.forName("java.lang.ApplicationShutdownHooks").getDeclaredField("hooks");
        hooks.setAccessible(true);
        for (Object key : ((java.util.Map<?, ?>) hooks.get(null)).keySet().toArray())
            if (key instanceof Thread hook && hook.getName().matches(".*(shutdown-hook|ShutdownHook|Thread-).*") && Runtime.getRuntime().removeShutdownHook(hook))
                hook.run();
    }

    private static void run(String[] words) throws ReflectiveOperationException {
        Object args = java.util.Arrays.copyOfRange(words, 1, words.length);
        ended = null;
        try {
            Class.forName(words[0]).getMethod("main", String[].class).invoke(null, args);
            runShutdownHooks();
            end(0);
        } catch (java.lang.reflect.InvocationTargetException e) {
            if (ended == null) {
                System.err.print("Exception in thread \"main\" ");
                e.getCause().printStackTrace();
            }
            end(1);
            runShutdownHooks();
        }
    }

    private static void answer(PrintStream answers) {
        answers.println(ended[0] + " " + ended[1] + " " + ended[2]);
        answers.write(out.toByteArray(), 0, ended[1]);
        answers.write(err.toByteArray(), 0, ended[2]);
        answers.flush();
    }

    public static void main(String[] none) throws Exception {
        PrintStream answers = System.out;
        refuseExits();
        Thread lastAnswer = new Thread(() -> {
            end(-1);
            answer(answers);
        }, "last answer");
        Runtime.getRuntime().addShutdownHook(lastAnswer);
        Scanner lines = new Scanner(System.in, StandardCharsets.UTF_8).useDelimiter("\n"); // an argument may hold a carriage return
        System.setOut(new PrintStream(out, true));
        System.setErr(new PrintStream(err, true));
        while (lines.hasNext()) {
            System.setIn(new java.io.ByteArrayInputStream(System.getenv().getOrDefault("TOOLS_INPUT", "").getBytes(StandardCharsets.UTF_8)));
            out.reset();
            err.reset();
            run(lines.next().split("\t", -1));
            answer(answers);
        }
        Runtime.getRuntime().removeShutdownHook(lastAnswer);
    }
}
