import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Set;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.PolicyViolationException;
import org.apache.kafka.server.policy.AlterConfigPolicy;
import org.apache.kafka.server.policy.CreateTopicPolicy;

/**
 * Imitates the topic rules of a managed service. The file that the broker property service.policy.file names says which one, and
 * is read for each request. The messages name no config, so that a client cannot depend on them.
 */
public class ServicePolicy implements CreateTopicPolicy, AlterConfigPolicy {
    private record Range(long min, long max) {}

    /** The configs that may be set: to any value, to a number in a range, or only when a topic is created. */
    private record Rules(Set<String> free, Map<String, Range> ranges, Set<String> atCreation) {}

    private static final Map<String, Rules> SERVICES = Map.of(
        "confluent-cloud", new Rules(
            Set.of("cleanup.policy", "retention.ms", "retention.bytes", "min.compaction.lag.ms", "message.timestamp.type",
                "message.timestamp.difference.max.ms", "message.timestamp.before.max.ms", "message.timestamp.after.max.ms"),
            Map.of(
                "segment.bytes", new Range(50L << 20, 1L << 30),
                "segment.ms", new Range(4 * 3_600_000L, Long.MAX_VALUE),
                "max.compaction.lag.ms", new Range(6 * 3_600_000L, Long.MAX_VALUE),
                "delete.retention.ms", new Range(0, 60_566_400_000L),
                "max.message.bytes", new Range(0, 8L << 20),
                "min.insync.replicas", new Range(1, 2)),
            Set.of()),
        "msk-serverless", new Rules(
            Set.of("compression.type", "retention.ms", "retention.bytes", "message.timestamp.type", "message.timestamp.difference.max.ms"),
            Map.of("max.message.bytes", new Range(0, 8L << 20)),
            Set.of("cleanup.policy")));

    private Path file;

    @Override
    public void configure(Map<String, ?> configs) {
        file = Path.of(configs.get("service.policy.file").toString());
    }

    @Override
    public void validate(CreateTopicPolicy.RequestMetadata request) {
        Rules rules = rules();
        if (rules == null || request.topic().startsWith("__")) {
            return;
        }
        // The controller has replaced -1 by the cluster's default.
        if (request.replicationFactor() == null || request.replicationFactor() != 3) {
            throw new PolicyViolationException("The service does not allow this number of replicas.");
        }
        request.configs().forEach((key, value) -> {
            if (!rules.atCreation().contains(key)) {
                check(rules, key, value);
            }
        });
    }

    @Override
    public void validate(AlterConfigPolicy.RequestMetadata request) {
        Rules rules = rules();
        if (rules != null && request.resource().type() == ConfigResource.Type.TOPIC && !creating()) {
            request.configs().forEach((key, value) -> check(rules, key, value));
        }
    }

    /** The controller also puts the configs of a new topic to the AlterConfigPolicy, and the request does not say so. */
    private static boolean creating() {
        return StackWalker.getInstance().walk(frames -> frames.anyMatch(frame -> frame.getMethodName().equals("createTopics")));
    }

    /** A null value deletes the config. */
    private static void check(Rules rules, String key, String value) {
        Range range = rules.ranges().get(key);
        boolean inRange = range != null && (value == null || Long.parseLong(value) >= range.min() && Long.parseLong(value) <= range.max());
        if (!inRange && !rules.free().contains(key)) {
            throw new PolicyViolationException("The service does not allow this config.");
        }
    }

    private Rules rules() {
        try {
            return SERVICES.get(Files.readString(file));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Override
    public void close() {}
}
