import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.concurrent.ExecutionException;

/** A program's commands: a line of words each, answered with a line. */
interface Commands {
    String run(String[] words) throws Exception;

    /** Runs a command for each line of stdin, answers with "ok RESULT" or "error MESSAGE", and ends the process after the last. */
    static void serve(Commands commands) throws Exception {
        BufferedReader lines = new BufferedReader(new InputStreamReader(System.in));
        for (String line = lines.readLine(); line != null; line = lines.readLine()) {
            try {
                System.out.println("ok " + commands.run(line.split(" ")));
            } catch (Exception failure) {
                Throwable cause = failure instanceof ExecutionException ? failure.getCause() : failure;
                System.out.println("error " + cause.toString().replace('\n', ' '));
            }
        }
        System.exit(0);
    }
}
