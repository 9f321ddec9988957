import org.apache.spark.api.java.function.VoidFunction2;
import org.apache.spark.sql.Dataset;
import org.apache.spark.sql.Row;
import org.apache.spark.sql.SparkSession;
import org.apache.spark.sql.streaming.StreamingQueryException;
import org.apache.spark.sql.streaming.Trigger;

/** Prints the values that Spark queries read, up to the end of the topic: brokers, topic, startingOffsets, then each query's checkpoint and failOnDataLoss. */
public class SparkRead {
    public static void main(String[] args) throws Exception {
        SparkSession spark = SparkSession.builder().master("local[1]")
                .config("spark.ui.enabled", "false")
                .config("spark.driver.host", "127.0.0.1")
                .config("spark.driver.bindAddress", "127.0.0.1")
                .getOrCreate();
        for (int i = 3; i < args.length; i += 2) {
            System.out.println("> query");
            try {
                read(spark, args[0], args[1], args[2], args[i], args[i + 1]);
            } catch (StreamingQueryException e) {
                System.out.println("> error " + e.getMessage().replace('\n', ' '));
            }
        }
        spark.stop();
    }

    static void read(SparkSession spark, String brokers, String topic, String start, String checkpoint, String failOnDataLoss) throws Exception {
        VoidFunction2<Dataset<Row>, Long> print = (batch, id) -> {
            for (Row row : batch.selectExpr("CAST(value AS STRING)").collectAsList())
                System.out.println("> value " + row.getString(0));
        };
        spark.readStream().format("kafka")
                .option("kafka.bootstrap.servers", brokers)
                .option("subscribe", topic)
                .option("startingOffsets", start)
                .option("failOnDataLoss", failOnDataLoss)
                .load()
                .writeStream().foreachBatch(print).option("checkpointLocation", checkpoint).trigger(Trigger.AvailableNow())
                .start().awaitTermination();
    }
}
