import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Properties;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/** Reads partition 0 up to its end, once from each offset: brokers, topic, isolation level, offsets. */
public class ReadToEnd {
    public static void main(String[] args) {
        Properties p = new Properties();
        p.put("bootstrap.servers", args[0]);
        p.put("isolation.level", args[2]);
        p.put("auto.offset.reset", "none");
        TopicPartition partition = new TopicPartition(args[1], 0);
        try (KafkaConsumer<byte[], byte[]> consumer = new KafkaConsumer<>(p, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            consumer.assign(List.of(partition));
            long end = consumer.endOffsets(List.of(partition)).get(partition);
            for (int i = 3; i < args.length; i++) {
                consumer.seek(partition, Long.parseLong(args[i]));
                while (consumer.position(partition) < end)
                    for (ConsumerRecord<byte[], byte[]> r : consumer.poll(Duration.ofMillis(200)))
                        System.out.println("> " + r.offset() + " " + new String(r.value(), StandardCharsets.UTF_8));
                System.out.println("> end " + consumer.position(partition));
            }
        }
    }
}
