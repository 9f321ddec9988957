import com.fasterxml.jackson.core.type.TypeReference;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.File;
import java.lang.reflect.Method;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.apache.iceberg.Snapshot;
import org.apache.iceberg.Table;
import org.apache.iceberg.catalog.Catalog;
import org.apache.iceberg.catalog.TableIdentifier;
import org.apache.iceberg.connect.IcebergSinkConfig;

/**
 * Reads or replaces the control topic's offsets that Apache Iceberg's sink has stored in a table. "read" writes them to a file as lines
 * "topic,partition,offset". "store" takes the JSON of "lockstep translate", and adds a snapshot without data. See connect.md.
 */
public class IcebergOffsets {
    static final ObjectMapper JSON = new ObjectMapper();
    static final String TRANSLATED_BY = "lockstep.link";

    public static void main(String[] args) throws Exception {
        require(args.length == 4 && args[0].matches("read|store"), "usage: IcebergOffsets.java read|store CONNECTOR.json TABLE FILE");
        IcebergSinkConfig config = new IcebergSinkConfig(JSON.readValue(new File(args[1]), new TypeReference<Map<String, String>>() {}));
        Table table = catalog(config).loadTable(TableIdentifier.parse(args[2]));
        String branch = Objects.requireNonNullElse(config.tableConfig(args[2]).commitBranch(), "main");
        String property = "kafka.connect.offsets." + config.controlTopic() + "." + config.connectGroupId();
        Map<String, String> summary = newestSummary(table, branch, property);
        Map<Integer, Long> stored = JSON.readValue(summary.get(property), new TypeReference<Map<Integer, Long>>() {});
        if (args[0].equals("read")) {
            StringBuilder lines = new StringBuilder();
            stored.forEach((partition, offset) -> lines.append(config.controlTopic() + "," + partition + "," + offset + "\n"));
            Files.writeString(Path.of(args[3]), lines);
        } else {
            JsonNode rows = JSON.readTree(new File(args[3])).path("offsets");
            String link = rows.path(0).path("link").asText();
            require(!link.equals(summary.get(TRANSLATED_BY)), "the table's offsets are already translated for link " + link);
            require(stored.equals(column(rows, "source_offset")), args[3] + " does not translate the table's offsets " + stored);
            String translated = JSON.writeValueAsString(column(rows, "target_offset"));
            table.newAppend().toBranch(branch).set(property, translated).set(TRANSLATED_BY, link).commit();
            System.out.println("replaced " + summary.get(property) + " with " + translated);
        }
        System.exit(0); // a catalog may leave threads running
    }

    /** Opens the catalog with the sink's own code, which is not public. */
    static Catalog catalog(IcebergSinkConfig config) throws Exception {
        Method load = Class.forName("org.apache.iceberg.connect.CatalogUtils").getDeclaredMethod("loadCatalog", IcebergSinkConfig.class);
        load.setAccessible(true);
        return (Catalog) load.invoke(null, config);
    }

    static Map<String, String> newestSummary(Table table, String branch, String property) {
        Snapshot snapshot = table.snapshot(branch);
        while (snapshot != null && !snapshot.summary().containsKey(property))
            snapshot = snapshot.parentId() == null ? null : table.snapshot(snapshot.parentId());
        require(snapshot != null, "nothing to translate: no snapshot has " + property);
        return snapshot.summary();
    }

    static Map<Integer, Long> column(JsonNode rows, String name) {
        Map<Integer, Long> offsets = new TreeMap<>();
        for (JsonNode row : rows) {
            require(row.hasNonNull(name), "partition " + row.get("partition") + " has no translation");
            offsets.put(row.get("partition").asInt(), row.get(name).asLong());
        }
        return offsets;
    }

    static void require(boolean condition, String otherwise) {
        if (!condition) {
            System.err.println(otherwise);
            System.exit(1);
        }
    }
}
