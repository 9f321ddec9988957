import java.io.File;
import java.time.Duration;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Properties;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Runs clients until it is killed. The first argument is bootstrap.servers. The second is a directory with a file for each producer,
 * whose size is the number of records to send. Each further one describes a client, in words: its name, its kind (subscribe,
 * assign or produce), its topics, and any configs as key=value. On SIGTERM, the consumers commit and leave their groups.
 *
 * <p>It prints "> NAME TOPIC NUMBER" for each record, or "> NAME other 0xHEX" if the value is not a number. An error is
 * "> NAME failed TEXT" if the client continues, and "> NAME error TEXT" if it stops.
 */
public class LiveClients {
    static volatile boolean stopping;

    public static void main(String[] args) {
        for (String client : Arrays.copyOfRange(args, 2, args.length)) {
            String[] words = client.split(" ");
            String name = words[0], kind = words[1];
            List<String> topics = List.of(words[2].split(","));
            Properties configs = new Properties();
            configs.put("bootstrap.servers", args[0]);
            for (String config : Arrays.copyOfRange(words, 3, words.length))
                configs.put(config.split("=")[0], config.split("=")[1]);
            new Thread(() -> {
                try {
                    if (kind.equals("produce"))
                        produce(name, topics.get(0), new File(args[1], name), configs);
                    else
                        consume(name, kind.equals("assign"), topics, configs);
                } catch (Exception e) {
                    System.out.println("> " + name + " error " + e);
                }
            }).start();
        }
    }

    static void consume(String name, boolean assign, List<String> topics, Properties configs) {
        KafkaConsumer<String, String> consumer = new KafkaConsumer<>(configs, new StringDeserializer(), new StringDeserializer());
        if (assign)
            consumer.assign(topics.stream().map(topic -> new TopicPartition(topic, 0)).toList());
        else
            consumer.subscribe(topics);
        CompletableFuture<Void> closed = new CompletableFuture<>();
        Runtime.getRuntime().addShutdownHook(new Thread(() -> {
            stopping = true;
            closed.join();
        }));
        try {
            while (!stopping)
                for (ConsumerRecord<String, String> r : consumer.poll(Duration.ofMillis(200)))
                    report(name, r.topic(), r.value() == null ? "" : r.value());
            consumer.close();
        } finally {
            closed.complete(null);
        }
    }

    static void report(String name, String topic, String value) {
        if (value.matches("-?[0-9]+"))
            System.out.println("> " + name + " " + topic + " " + value);
        else
            System.out.println("> " + name + " other 0x" + HexFormat.of().formatHex(value.getBytes()));
    }

    static void produce(String name, String topic, File count, Properties configs) throws Exception {
        awaitTurn(count, 0);
        KafkaProducer<String, String> producer = new KafkaProducer<>(configs, new StringSerializer(), new StringSerializer());
        boolean transactional = configs.containsKey("transactional.id");
        if (transactional)
            producer.initTransactions();
        for (int i = 0; ; i++) {
            awaitTurn(count, i);
            try {
                if (transactional)
                    producer.beginTransaction();
                producer.send(new ProducerRecord<>(topic, 0, null, Integer.toString(i))).get();
                if (transactional)
                    producer.commitTransaction();
                System.out.println("> " + name + " " + topic + " " + i);
            } catch (ExecutionException e) {
                System.out.println("> " + name + " failed " + e.getCause());
                if (transactional)
                    producer.abortTransaction();
            }
        }
    }

    static void awaitTurn(File count, int record) throws InterruptedException {
        while (count.length() <= record)
            Thread.sleep(50);
    }
}
