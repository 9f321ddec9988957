import org.apache.iceberg.data.IcebergGenerics;
import org.apache.iceberg.hadoop.HadoopTables;

/** Prints the column "id" of each row of the Iceberg table in a directory. */
public class IcebergRead {
    public static void main(String[] args) throws Exception {
        try (var rows = IcebergGenerics.read(new HadoopTables().load(args[0])).build()) {
            for (var row : rows)
                System.out.println("> " + row.getField("id"));
        }
    }
}
