import java.io.BufferedReader;
import java.io.ByteArrayInputStream;
import java.io.InputStreamReader;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.util.Arrays;

/**
 * Runs Kafka's command line tools one after the other in one JVM, because starting a JVM costs more than most tools.
 * A line of the input has, separated by tabs: the class, the words that the tool reads as lines, and the arguments.
 * The line "exit CODE" follows the output of the tool.
 */
public class Tools {
    private static final class Exited extends Error {}

    private static Integer exitCode;

    private static void preventExits() throws Exception {
        Class<?> exit;
        try {
            exit = Class.forName("org.apache.kafka.common.utils.internals.Exit");
        } catch (ClassNotFoundException olderVersion) {
            exit = Class.forName("org.apache.kafka.common.utils.Exit");
        }
        Class<?> procedure = Class.forName(exit.getName() + "$Procedure");
        exit.getMethod("setExitProcedure", procedure).invoke(null, Proxy.newProxyInstance(exit.getClassLoader(), new Class<?>[] {procedure}, (self, method, values) -> {
            // Some tools catch the error and exit again, so the first code counts.
            if (exitCode == null) exitCode = (Integer) values[0];
            throw new Exited();
        }));
    }

    public static void main(String[] unused) throws Exception {
        preventExits();
        var commands = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = commands.readLine()) != null; ) {
            String[] words = line.split("\t");
            System.setIn(new ByteArrayInputStream(words[1].replace(' ', '\n').getBytes()));
            exitCode = null;
            try {
                Class.forName(words[0]).getMethod("main", String[].class).invoke(null, (Object) Arrays.copyOfRange(words, 2, words.length));
            } catch (InvocationTargetException thrown) {
                if (exitCode == null) {
                    thrown.getCause().printStackTrace(System.out);
                    exitCode = 1;
                }
            }
            System.out.println("\nexit " + (exitCode == null ? 0 : exitCode));
        }
    }
}
