import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;

/** Runs many command lines of one tool in one process: the tool's class, and a file with how many arguments each has, and these. */
public class Acls {
    public static void main(String[] args) throws Exception {
        String[] words = Files.readString(Path.of(args[1]), StandardCharsets.UTF_8).split("\0");
        for (int at = 0; at < words.length; ) {
            int from = at + 1;
            at = from + Integer.parseInt(words[at]);
            Class.forName(args[0]).getMethod("main", String[].class).invoke(null, (Object) Arrays.copyOfRange(words, from, at));
            System.out.println("> done");
        }
    }
}
