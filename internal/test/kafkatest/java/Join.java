import java.util.Properties;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.KTable;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.state.Stores;

/**
 * Joins orders with a table of customers by the orders' JSON field customer, and prints how many found theirs: brokers, application id,
 * customers' topic, orders' topic, how many orders, state directory.
 */
public class Join {
    public static void main(String[] args) throws InterruptedException {
        Properties p = new Properties();
        p.put("bootstrap.servers", args[0]);
        p.put("application.id", args[1]);
        p.put("state.dir", args[5]);
        p.put("auto.offset.reset", "earliest");
        p.put("commit.interval.ms", "100");
        p.put("default.key.serde", Serdes.String().getClass());
        p.put("default.value.serde", Serdes.String().getClass());
        CountDownLatch left = new CountDownLatch(Integer.parseInt(args[4]));
        AtomicInteger pairs = new AtomicInteger();
        StreamsBuilder builder = new StreamsBuilder();
        KTable<String, String> customers = builder.table(args[2], Materialized.as(Stores.inMemoryKeyValueStore("customers")));
        builder.<String, String>stream(args[3])
                .selectKey((key, order) -> order.replaceAll(".*\"customer\":\"([^\"]*)\".*", "$1"))
                .leftJoin(customers, (order, customer) -> customer != null)
                .foreach((key, found) -> {
                    pairs.addAndGet(found ? 1 : 0);
                    left.countDown();
                });
        try (KafkaStreams streams = new KafkaStreams(builder.build(), p)) {
            streams.start();
            if (!left.await(Long.getLong("patience"), TimeUnit.SECONDS))
                throw new IllegalStateException(left.getCount() + " orders were not joined; " + streams.state());
        }
        System.out.println("> pairs " + pairs.get());
    }
}
