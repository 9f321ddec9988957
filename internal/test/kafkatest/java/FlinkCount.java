import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.functions.OpenContext;
import org.apache.flink.api.common.functions.RichMapFunction;
import org.apache.flink.api.common.state.ValueState;
import org.apache.flink.api.common.state.ValueStateDescriptor;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.configuration.StateRecoveryOptions;
import org.apache.flink.connector.kafka.source.KafkaSource;
import org.apache.flink.connector.kafka.source.KafkaSourceBuilder;
import org.apache.flink.connector.kafka.source.enumerator.initializer.OffsetsInitializer;
import org.apache.flink.connector.kafka.source.reader.deserializer.KafkaRecordDeserializationSchema;
import org.apache.flink.core.execution.JobClient;
import org.apache.flink.core.execution.SavepointFormatType;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.streaming.api.functions.sink.v2.DiscardingSink;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

/**
 * Counts the records of each value with Flink, and stops with a savepoint: brokers, group, topic, uid of the source, how many values
 * there are, the sum of their counts at which it stops, folder for the savepoint, and the savepoint to begin with ("" is none).
 */
public class FlinkCount {
    static final Map<String, Long> counts = new ConcurrentHashMap<>(); // the job runs in this process

    static class Counter extends RichMapFunction<String, String> {
        private transient ValueState<Long> count;

        @Override
        public void open(OpenContext context) {
            count = getRuntimeContext().getState(new ValueStateDescriptor<>("count", Long.class));
        }

        @Override
        public String map(String value) throws Exception {
            long n = count.value() == null ? 1 : count.value() + 1;
            count.update(n);
            counts.put(value, n);
            return value;
        }
    }

    public static void main(String[] args) {
        int code = 0;
        try {
            run(args);
        } catch (Exception e) {
            e.printStackTrace();
            code = 1;
        }
        System.exit(code); // Flink's threads go on
    }

    static void run(String[] args) throws Exception {
        int values = Integer.parseInt(args[4]);
        long records = Long.parseLong(args[5]);
        Configuration conf = new Configuration();
        if (!args[7].isEmpty()) {
            conf.set(StateRecoveryOptions.SAVEPOINT_PATH, args[7]);
            conf.set(StateRecoveryOptions.SAVEPOINT_IGNORE_UNCLAIMED_STATE, true); // --allowNonRestoredState
        }
        StreamExecutionEnvironment env = StreamExecutionEnvironment.getExecutionEnvironment(conf);
        env.setParallelism(1);
        env.enableCheckpointing(200);
        KafkaSourceBuilder<String> kafkaSourceBuilder = KafkaSource.<String>builder()
                .setBootstrapServers(args[0])
                .setGroupId(args[1])
                .setTopics(args[2])
                .setStartingOffsets(OffsetsInitializer.earliest())
                .setDeserializer(KafkaRecordDeserializationSchema.valueOnly(StringDeserializer.class));
        // STARTING OFFSETS
        env.fromSource(kafkaSourceBuilder.build(), WatermarkStrategy.noWatermarks(), "records").uid(args[3])
                .keyBy(value -> value).map(new Counter()).uid("counter").sinkTo(new DiscardingSink<>());
        JobClient job = env.executeAsync();
        long end = System.nanoTime() + Duration.ofSeconds(Long.getLong("patience")).toNanos();
        while (counts.size() < values || counts.values().stream().mapToLong(Long::longValue).sum() < records) {
            if (System.nanoTime() > end)
                throw new IllegalStateException("counted " + counts + ", want " + records + " records; " + job.getJobStatus().get());
            Thread.sleep(100);
        }
        String savepoint = job.stopWithSavepoint(false, args[6], SavepointFormatType.CANONICAL).get();
        System.out.println("> " + savepoint);
        new TreeMap<>(counts).forEach((value, n) -> System.out.println("> " + value + " " + n));
    }
}
