import java.time.Duration;
import java.util.Map;
import java.util.Properties;
import java.util.TreeMap;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StoreQueryParameters;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.errors.InvalidStateStoreException;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.state.KeyValueIterator;
import org.apache.kafka.streams.state.QueryableStoreTypes;
import org.apache.kafka.streams.state.Stores;

/** Counts the records of each key with Kafka Streams until it has counted so many: brokers, application id, topic, how many, state folder. */
public class Count {
    public static void main(String[] args) throws InterruptedException {
        long want = Long.parseLong(args[3]);
        Properties p = new Properties();
        p.put("bootstrap.servers", args[0]);
        p.put("application.id", args[1]);
        p.put("state.dir", args[4]);
        p.put("auto.offset.reset", "earliest");
        p.put("commit.interval.ms", "100");
        p.put("statestore.cache.max.bytes", "0");
        p.put("default.key.serde", Serdes.String().getClass());
        p.put("default.value.serde", Serdes.String().getClass());
        StreamsBuilder builder = new StreamsBuilder();
        builder.<String, String>stream(args[2]).groupByKey().count(Materialized.as(Stores.inMemoryKeyValueStore("counts")));
        Map<String, Long> counts = Map.of();
        try (KafkaStreams streams = new KafkaStreams(builder.build(), p)) {
            streams.start();
            long end = System.nanoTime() + Duration.ofSeconds(Long.getLong("patience")).toNanos();
            while (sum(counts) < want) {
                if (System.nanoTime() > end)
                    throw new IllegalStateException("counted " + sum(counts) + " of " + want + " records; " + streams.state());
                Thread.sleep(100);
                counts = counted(streams);
            }
        }
        counts.forEach((key, n) -> System.out.println("> " + key + " " + n));
    }

    static long sum(Map<String, Long> counts) {
        return counts.values().stream().mapToLong(Long::longValue).sum();
    }

    static Map<String, Long> counted(KafkaStreams streams) {
        Map<String, Long> counts = new TreeMap<>();
        try (KeyValueIterator<String, Long> all =
                streams.store(StoreQueryParameters.fromNameAndType("counts", QueryableStoreTypes.<String, Long>keyValueStore())).all()) {
            all.forEachRemaining(e -> counts.put(e.key, e.value));
        } catch (InvalidStateStoreException e) {
            return Map.of(); // it is not there yet, or being filled
        }
        return counts;
    }
}
