import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.ByteArrayOutputStream;
import java.io.InputStreamReader;
import java.math.BigDecimal;
import java.nio.ByteBuffer;
import java.util.Base64;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.apache.avro.JsonProperties;
import org.apache.avro.LogicalTypes;
import org.apache.avro.Schema;
import org.apache.avro.generic.GenericData;
import org.apache.avro.generic.GenericDatumWriter;
import org.apache.avro.io.EncoderFactory;
import org.apache.kafka.connect.data.ConnectSchema;
import org.apache.kafka.connect.data.Decimal;
import org.apache.kafka.connect.data.Field;
import org.apache.kafka.connect.data.SchemaAndValue;
import org.apache.kafka.connect.data.Struct;
import org.apache.kafka.connect.json.JsonConverter;

/** Reads keys or values with JsonConverter. Argument: read or avro. Input lines: topic, key or value, Base64. Output lines: JSON. */
public class Converters {
    public static void main(String[] args) throws Exception {
        ObjectMapper json = new ObjectMapper();
        JsonConverter converter = new JsonConverter();
        converter.configure(Map.of(), false);
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = in.readLine()) != null; ) {
            String[] words = line.split(" ");
            SchemaAndValue read = converter.toConnectData(words[0], Base64.getDecoder().decode(words[2]));
            ConnectSchema.validateValue(read.schema(), read.value());
            Object result = args[0].equals("read") ? plain(read.value()) : encode(words[0] + "-" + words[1], read);
            System.out.print("> ");
            System.out.write(json.writeValueAsBytes(result)); // UTF-8 in any locale
            System.out.println();
        }
    }

    static Object plain(Object value) {
        if (value instanceof Struct struct) {
            Map<String, Object> fields = new LinkedHashMap<>();
            struct.schema().fields().forEach(f -> fields.put(f.name(), plain(struct.get(f))));
            return fields;
        }
        if (value instanceof List<?> list) {
            return list.stream().map(Converters::plain).toList();
        }
        return value instanceof BigDecimal decimal ? decimal.toPlainString() : value;
    }

    static Map<String, Object> encode(String subject, SchemaAndValue read) throws Exception {
        Schema schema = avroType(read.schema());
        ByteArrayOutputStream data = new ByteArrayOutputStream();
        new GenericDatumWriter<>(schema).write(avroValue(read.value()), EncoderFactory.get().directBinaryEncoder(data, null));
        return Map.of("subject", subject, "schema", schema.toString(), "data", data.toByteArray());
    }

    static Object avroValue(Object value) {
        if (value instanceof Struct struct) {
            GenericData.Record record = new GenericData.Record(avroType(struct.schema()));
            struct.schema().fields().forEach(f -> record.put(f.name(), avroValue(struct.get(f))));
            return record;
        }
        if (value instanceof List<?> list) {
            return list.stream().map(Converters::avroValue).toList();
        }
        if (value instanceof BigDecimal decimal) {
            return ByteBuffer.wrap(decimal.unscaledValue().toByteArray());
        }
        if (value instanceof Short number) {
            return number.intValue();
        }
        return value instanceof byte[] bytes ? ByteBuffer.wrap(bytes) : value;
    }

    /** As with Confluent's AvroConverter, Debezium's dates and times have a connect.name and no logicalType. */
    static Schema avroType(org.apache.kafka.connect.data.Schema connect) {
        Map<String, Object> properties = new LinkedHashMap<>();
        Schema type = switch (connect.type()) {
            case STRUCT -> Schema.createRecord(connect.name(), null, null, false, connect.fields().stream().map(Converters::avroField).toList());
            case ARRAY -> Schema.createArray(withNull(connect.valueSchema()));
            case INT16 -> {
                properties.put("connect.type", "int16");
                yield Schema.create(Schema.Type.INT);
            }
            case INT32 -> Schema.create(Schema.Type.INT);
            case INT64 -> Schema.create(Schema.Type.LONG);
            case STRING, BYTES, BOOLEAN -> Schema.create(Schema.Type.valueOf(connect.type().name()));
            default -> throw new IllegalArgumentException("unsupported type " + connect.type());
        };
        properties.put("connect.doc", connect.doc());
        properties.put("connect.version", connect.version());
        properties.put("connect.parameters", connect.parameters());
        properties.put("connect.default", avroValue(connect.defaultValue()));
        properties.put("connect.name", connect.name());
        properties.values().removeIf(v -> v == null);
        properties.forEach(type::addProp);
        if (Decimal.LOGICAL_NAME.equals(connect.name())) {
            Map<String, String> p = connect.parameters();
            LogicalTypes.decimal(Integer.parseInt(p.get("connect.decimal.precision")), Integer.parseInt(p.get("scale"))).addToSchema(type);
        }
        return type;
    }

    static Schema.Field avroField(Field field) {
        Object fallback = avroValue(field.schema().defaultValue());
        boolean nullByDefault = fallback == null && field.schema().isOptional();
        return new Schema.Field(field.name(), withNull(field.schema()), null, nullByDefault ? JsonProperties.NULL_VALUE : fallback);
    }

    /** An optional type is a union that starts with the type of its default. */
    static Schema withNull(org.apache.kafka.connect.data.Schema connect) {
        Schema type = avroType(connect), none = Schema.create(Schema.Type.NULL);
        if (!connect.isOptional()) {
            return type;
        }
        return connect.defaultValue() == null ? Schema.createUnion(none, type) : Schema.createUnion(type, none);
    }
}
