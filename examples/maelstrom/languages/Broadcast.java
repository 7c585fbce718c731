import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.Timer;
import java.util.TimerTask;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A node for the workload broadcast: it tells its neighbours what is new until they confirm it. Java has no reader of
 * JSON, so patterns find the few fields that it needs.
 */
public final class Broadcast extends TimerTask {
    private String name;
    private final Set<String> known = new HashSet<>();
    private final Map<String, Set<String>> unconfirmed = new HashMap<>();

    /** The words and numbers in a field, which is one of them or a list. */
    private static List<String> field(String line, String name) {
        Matcher found = Pattern.compile("\"" + name + "\": ?(\\[[^]]*|[^,}]*)").matcher(line);
        List<String> words = new ArrayList<>(List.of(found.find() ? found.group(1).split("\\W+") : new String[0]));
        words.remove("");
        return words;
    }

    private void send(String dest, String type, String more) {
        String body = "{\"type\":\"" + type + "\"" + more + "}";
        System.out.println("{\"src\":\"" + name + "\",\"dest\":\"" + dest + "\",\"body\":" + body + "}");
    }

    private void learn(String sender, List<String> values) {
        for (String value : values) {
            if (known.add(value)) {
                for (Map.Entry<String, Set<String>> neighbour : unconfirmed.entrySet()) {
                    if (!neighbour.getKey().equals(sender)) {
                        neighbour.getValue().add(value);
                    }
                }
            }
        }
    }

    private synchronized void handle(String line) {
        String src = field(line, "src").get(0);
        String type = field(line, "type").get(0);
        String more = "";
        switch (type) {
            case "init" -> name = field(line, "node_id").get(0);
            case "topology" -> {
                for (String neighbour : field(line, name)) {
                    unconfirmed.put(neighbour, new HashSet<>());
                }
            }
            case "broadcast" -> learn(src, field(line, "message"));
            case "read" -> more = ",\"messages\":" + known;
            case "gossip" -> {
                learn(src, field(line, "messages"));
                send(src, "gossip_ok", ",\"messages\":" + field(line, "messages"));
                return;
            }
            default -> {
                unconfirmed.get(src).removeAll(field(line, "messages"));
                return;
            }
        }
        send(src, type + "_ok", more + ",\"in_reply_to\":" + field(line, "msg_id").get(0));
    }

    @Override
    public synchronized void run() {
        for (Map.Entry<String, Set<String>> neighbour : unconfirmed.entrySet()) {
            if (!neighbour.getValue().isEmpty()) {
                send(neighbour.getKey(), "gossip", ",\"messages\":" + neighbour.getValue());
            }
        }
    }

    public static void main(String[] args) throws IOException {
        Broadcast node = new Broadcast();
        new Timer(true).schedule(node, 200, 200);
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            node.handle(line);
        }
    }
}
