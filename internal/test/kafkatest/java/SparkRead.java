import java.util.ArrayList;
import java.util.List;
import org.apache.spark.api.java.function.VoidFunction2;
import org.apache.spark.sql.Dataset;
import org.apache.spark.sql.Row;
import org.apache.spark.sql.SparkSession;
import org.apache.spark.sql.streaming.Trigger;

/** Prints the values that a Spark query reads, up to the end of the topic: brokers, topic, startingOffsets, checkpoint folder. */
public class SparkRead {
    public static void main(String[] args) throws Exception {
        SparkSession spark = SparkSession.builder().master("local[1]")
                .config("spark.ui.enabled", "false")
                .config("spark.driver.host", "127.0.0.1")
                .config("spark.driver.bindAddress", "127.0.0.1")
                .getOrCreate();
        List<String> values = new ArrayList<>();
        VoidFunction2<Dataset<Row>, Long> collect = (batch, id) -> {
            for (Row row : batch.selectExpr("CAST(value AS STRING)").collectAsList())
                values.add(row.getString(0));
        };
        spark.readStream().format("kafka")
                .option("kafka.bootstrap.servers", args[0])
                .option("subscribe", args[1])
                .option("startingOffsets", args[2])
                .load()
                .writeStream().foreachBatch(collect).option("checkpointLocation", args[3]).trigger(Trigger.AvailableNow())
                .start().awaitTermination();
        values.forEach(value -> System.out.println("> " + value));
        spark.stop();
    }
}
