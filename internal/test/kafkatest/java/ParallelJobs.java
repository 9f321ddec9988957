import io.confluent.parallelconsumer.ParallelConsumerOptions;
import io.confluent.parallelconsumer.ParallelStreamProcessor;
import java.time.Duration;
import java.util.List;
import java.util.Properties;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

/** Runs each record's value as a job with the Parallel Consumer: brokers, group, topic, the last job, the jobs that always fail. */
public class ParallelJobs {
    public static void main(String[] args) throws InterruptedException {
        String last = args[3];
        Set<String> failing = Set.of(args[4].split(","));
        Properties p = new Properties();
        p.put("bootstrap.servers", args[0]);
        p.put("group.id", args[1]);
        p.put("enable.auto.commit", "false");
        p.put("auto.offset.reset", "earliest");
        p.put("isolation.level", "read_committed");
        // One thread takes the jobs in offset order, so every job was tried once the last one is done.
        ParallelStreamProcessor<String, String> processor = ParallelStreamProcessor.createEosStreamProcessor(
                ParallelConsumerOptions.<String, String>builder()
                        .consumer(new KafkaConsumer<>(p, new StringDeserializer(), new StringDeserializer()))
                        .ordering(ParallelConsumerOptions.ProcessingOrder.UNORDERED)
                        .commitMode(ParallelConsumerOptions.CommitMode.PERIODIC_CONSUMER_SYNC)
                        .defaultMessageRetryDelay(Duration.ofHours(1))
                        .maxConcurrency(1)
                        .build());
        Set<String> done = ConcurrentHashMap.newKeySet();
        processor.subscribe(List.of(args[2]));
        processor.poll(record -> {
            if (failing.contains(record.value()))
                throw new IllegalStateException("job " + record.value() + " fails");
            done.add(record.value());
        });
        long end = System.nanoTime() + Duration.ofSeconds(Long.getLong("patience")).toNanos();
        while (!done.contains(last)) {
            if (System.nanoTime() > end)
                throw new IllegalStateException("job " + last + " was not done, only " + done);
            Thread.sleep(50);
        }
        processor.closeDontDrainFirst(); // commits
        done.forEach(job -> System.out.println("> " + job));
        System.exit(0);
    }
}
