import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/** Prints how many records a share consumer acquires at once: brokers, group, topic, max.poll.records. */
public class SharePoll {
    public static void main(String[] args) {
        Map<String, Object> config = Map.of("bootstrap.servers", args[0], "group.id", args[1], "max.poll.records", args[3]);
        try (var consumer = new KafkaShareConsumer<>(config, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            consumer.subscribe(List.of(args[2]));
            System.out.println("> " + consumer.poll(Duration.ofSeconds(Long.getLong("patience"))).count());
        }
    }
}
