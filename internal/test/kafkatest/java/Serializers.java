import com.google.protobuf.DescriptorProtos.FileDescriptorProto;
import com.google.protobuf.DescriptorProtos.FileDescriptorSet;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FileDescriptor;
import com.google.protobuf.DynamicMessage;
import com.google.protobuf.TextFormat;
import java.io.BufferedReader;
import java.io.ByteArrayOutputStream;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.HashMap;
import java.util.Map;
import org.apache.avro.Conversions;
import org.apache.avro.Schema;
import org.apache.avro.data.TimeConversions;
import org.apache.avro.generic.GenericData;
import org.apache.avro.generic.GenericDatumReader;
import org.apache.avro.generic.GenericDatumWriter;
import org.apache.avro.io.BinaryDecoder;
import org.apache.avro.io.DecoderFactory;
import org.apache.avro.io.Encoder;
import org.apache.avro.io.EncoderFactory;

/** Converts records between text and binary. Arguments: operation, schema. Schema, input lines and output lines are Base64. */
public class Serializers {
    interface Conversion {
        byte[] apply(byte[] record) throws Exception;
    }

    public static void main(String[] args) throws Exception {
        Conversion conversion = conversion(args[0], Base64.getDecoder().decode(args[1]));
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line; (line = in.readLine()) != null; ) {
            System.out.println("> " + Base64.getEncoder().encodeToString(conversion.apply(Base64.getDecoder().decode(line))));
        }
    }

    static Conversion conversion(String operation, byte[] definition) throws Exception {
        if (operation.startsWith("avro")) {
            Schema schema = new Schema.Parser().parse(text(definition));
            return operation.equals("avro-read") ? r -> readAvro(schema, r) : r -> writeAvro(schema, r, operation.equals("avro-write-blocks"));
        }
        Descriptor type = firstMessage(definition);
        if (operation.equals("protobuf-read")) {
            return r -> TextFormat.printer().emittingSingleLine(true).printToString(DynamicMessage.parseFrom(type, r)).getBytes(StandardCharsets.UTF_8);
        }
        return r -> {
            DynamicMessage.Builder message = DynamicMessage.newBuilder(type);
            TextFormat.merge(text(r), message);
            return message.build().toByteArray();
        };
    }

    static byte[] writeAvro(Schema schema, byte[] json, boolean blocks) throws Exception {
        Object value = new GenericDatumReader<>(schema).read(null, DecoderFactory.get().jsonDecoder(schema, text(json)));
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        Encoder encoder = blocks ? EncoderFactory.get().blockingBinaryEncoder(out, null) : EncoderFactory.get().binaryEncoder(out, null);
        new GenericDatumWriter<>(schema).write(value, encoder);
        encoder.flush();
        return out.toByteArray();
    }

    static byte[] readAvro(Schema schema, byte[] record) throws Exception {
        GenericData model = new GenericData();
        model.addLogicalTypeConversion(new Conversions.DecimalConversion());
        model.addLogicalTypeConversion(new Conversions.UUIDConversion());
        model.addLogicalTypeConversion(new TimeConversions.DateConversion());
        model.addLogicalTypeConversion(new TimeConversions.TimeMillisConversion());
        model.addLogicalTypeConversion(new TimeConversions.TimeMicrosConversion());
        model.addLogicalTypeConversion(new TimeConversions.TimestampMillisConversion());
        model.addLogicalTypeConversion(new TimeConversions.TimestampMicrosConversion());
        BinaryDecoder decoder = DecoderFactory.get().binaryDecoder(record, null);
        Object value = new GenericDatumReader<>(schema, schema, model).read(null, decoder);
        if (!decoder.isEnd()) {
            throw new IllegalStateException("bytes follow the record");
        }
        // The precision of a decimal is only checked when it is written.
        new GenericDatumWriter<>(schema, model).write(value, EncoderFactory.get().binaryEncoder(new ByteArrayOutputStream(), null));
        return model.toString(value).getBytes(StandardCharsets.UTF_8);
    }

    /** Returns the first message of the last file in a set that lists imports first. */
    static Descriptor firstMessage(byte[] set) throws Exception {
        Map<String, FileDescriptor> files = new HashMap<>();
        FileDescriptor last = null;
        for (FileDescriptorProto file : FileDescriptorSet.parseFrom(set).getFileList()) {
            last = FileDescriptor.buildFrom(file, file.getDependencyList().stream().map(files::get).toArray(FileDescriptor[]::new));
            files.put(file.getName(), last);
        }
        return last.getMessageTypes().get(0);
    }

    static String text(byte[] utf8) {
        return new String(utf8, StandardCharsets.UTF_8);
    }
}
