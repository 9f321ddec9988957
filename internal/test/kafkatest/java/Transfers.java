import java.util.Map;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

/** Writes transfers as StartTransfers describes them. Arguments: brokers, name, count and two topics. */
public class Transfers {
    public static void main(String[] args) throws Exception {
        Map<String, Object> configs = Map.of("bootstrap.servers", args[0], "transactional.id", args[1]);
        try (var producer = new KafkaProducer<>(configs, new StringSerializer(), new StringSerializer())) {
            producer.initTransactions();
            for (int i = 1; i <= Integer.parseInt(args[2]); i++) {
                String value = args[1] + " " + i;
                producer.beginTransaction();
                producer.send(new ProducerRecord<>(args[3], i % 2, null, value));
                producer.send(new ProducerRecord<>(args[i % 3 == 0 ? 3 : 4], 1 - i % 2, null, value));
                producer.flush();
                if (i % 7 == 0) {
                    producer.abortTransaction();
                } else {
                    producer.commitTransaction();
                }
                Thread.sleep(20);
            }
        }
    }
}
