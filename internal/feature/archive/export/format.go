package export

import (
	"bytes"
	"context"
	"encoding/json"

	"github.com/parquet-go/parquet-go"

	"lockstep/internal/base/bucket"
	"lockstep/internal/base/recordjson"
	"lockstep/replicator/batch"
)

// Format is the format of the files, and their extension.
type Format string

// The formats.
const (
	Parquet   Format = "parquet"
	JSONLines Format = "jsonl"
)

// TopicColumn is the type that Arrow gives to the column topic of a Parquet file. No type suits every reader.
type TopicColumn string

// The types of the column topic.
const (
	TopicDictionary TopicColumn = "dictionary" // for pyarrow's read_table, and pandas
	TopicString     TopicColumn = "string"     // for pyarrow.dataset, and Polars' string functions
)

func (f Format) encode(topic string, partition int32, records []batch.Record, column TopicColumn) (data []byte, contentType string, err error) {
	var out bytes.Buffer
	if f == Parquet {
		err = writeParquet(&out, topic, partition, records, column)
		return out.Bytes(), "application/vnd.apache.parquet", err
	}
	enc := json.NewEncoder(&out)
	enc.SetEscapeHTML(false)
	for _, r := range records {
		if err := enc.Encode(recordjson.Of(topic, partition, r)); err != nil {
			return nil, "", err
		}
	}
	return out.Bytes(), "application/x-ndjson", nil
}

// columns declares the schema. Header keys are binary, since a reader rejects the whole file for one string that is not UTF-8.
type columns struct {
	Topic     string `parquet:"topic,dict"`
	Partition int32  `parquet:"partition"`
	Offset    int64  `parquet:"offset"`
	Time      int64  `parquet:"time,optional,timestamp(millisecond)"`
	Timestamp int64  `parquet:"timestamp,optional"`
	Key       []byte `parquet:"key,optional"`
	Value     []byte `parquet:"value,optional"`
	Headers   []struct {
		Key   []byte `parquet:"key"`
		Value []byte `parquet:"value,optional"`
	} `parquet:"headers,list"`
}

// arrowSchema is columns as a serialized Arrow schema, in which topic is a dictionary of strings with 32-bit indices. pyarrow's
// read_table gives that type to the directory topic=NAME, and rejects a file whose column has another. In pyarrow, it is the base64
// of schema.serialize().
const (
	arrowSchemaKey = "ARROW:schema"
	arrowSchema    = "/////5gCAAAQAAAAAAAKAAwABgAFAAgACgAAAAABBAAEAAAAsP3//wQAAAAIAAAAHAIAANQBAACQAQAATAEAAAQBAADcAAAAsAAAAAQAAABY/v//AAAADBQA" +
		"AAAcAAAABAAAAAEAAAAUAAAABwAAAGhlYWRlcnMA4P3//4T+//8AAAANGAAAACAAAAAEAAAAAgAAAEAAAAAUAAAABwAAAGVsZW1lbnQAEP7//zT///8AAAEE" +
		"EAAAABgAAAAEAAAAAAAAAAUAAAB2YWx1ZQAAADj+///c/v//AAAABBAAAAAUAAAABAAAAAAAAAADAAAAa2V5AFz+//+A////AAABBBAAAAAYAAAABAAAAAAA" +
		"AAAFAAAAdmFsdWUAAACE/v//qP///wAAAQQQAAAAFAAAAAQAAAAAAAAAAwAAAGtleQCo/v//zP///wAAAQIQAAAAHAAAAAQAAAAAAAAACQAAAHRpbWVzdGFt" +
		"cAAAAOj+//8AAAABQAAAABAAFAAIAAYABwAMAAAAEAAQAAAAAAABChAAAAAgAAAABAAAAAAAAAAEAAAAdGltZQAAAAAIAAwABgAIAAgAAAAAAAEABAAAAAMA" +
		"AABVVEMA0P///wAAAAIQAAAAGAAAAAQAAAAAAAAABgAAAG9mZnNldAAAaP///wAAAAFAAAAAEAAUAAgAAAAHAAwAAAAQABAAAAAAAAACEAAAABwAAAAEAAAA" +
		"AAAAAAkAAABwYXJ0aXRpb24AAACs////AAAAASAAAAAQABgACAAAAAcADAAQABQAEAAAAAAAAAUUAAAARAAAACAAAAAEAAAAAAAAAAUAAAB0b3BpYwAAAAgA" +
		"CAAAAAQACAAAAAwAAAAIAAwACAAHAAgAAAAAAAABIAAAAAQABAAEAAAA"
)

// topicColumnOf reads the end of a file's footer.
func topicColumnOf(ctx context.Context, place *bucket.Bucket, file bucket.Object) (TopicColumn, error) {
	const footerEnd = 4 << 10
	end, err := place.Read(ctx, file.Key, max(file.Size-footerEnd, 0), footerEnd)
	switch {
	case err != nil:
		return "", err
	case bytes.Contains(end, []byte(arrowSchemaKey)):
		return TopicDictionary, nil
	}
	return TopicString, nil
}

func writeParquet(out *bytes.Buffer, topic string, partition int32, records []batch.Record, column TopicColumn) error {
	w := parquet.NewWriter(out, parquet.SchemaOf(columns{}), parquet.Compression(&parquet.Zstd), parquet.WriteBufferSize(0),
		parquet.DefaultEncoding(&parquet.Plain), parquet.DataPageVersion(1), parquet.DataPageStatistics(false), // for the most readers
		parquet.SkipPageBounds("key"), parquet.SkipPageBounds("value"), parquet.SkipPageBounds("headers", "list", "element", "value")) // they would repeat whole values
	if column == TopicDictionary {
		w.SetKeyValueMetadata(arrowSchemaKey, arrowSchema)
	}
	rows, name := make([]parquet.Row, 1), parquet.ByteArrayValue([]byte(topic))
	for _, r := range records {
		rows[0] = appendRow(rows[0][:0], name, partition, r)
		if _, err := w.WriteRows(rows); err != nil {
			return err
		}
	}
	return w.Close()
}

// appendRow sets the definition levels itself, because the library takes the zero value of an optional field for null.
func appendRow(row parquet.Row, topic parquet.Value, partition int32, r batch.Record) parquet.Row {
	const headerKeys, headerValues = 7, 8
	optional := func(v parquet.Value, present bool, repetition, parent, column int) parquet.Value {
		if !present {
			return parquet.NullValue().Level(repetition, parent, column)
		}
		return v.Level(repetition, parent+1, column)
	}
	row = append(row, topic.Level(0, 0, 0), parquet.Int32Value(partition).Level(0, 0, 1), parquet.Int64Value(r.Offset).Level(0, 0, 2),
		optional(parquet.Int64Value(r.Timestamp), recordjson.Dated(r.Timestamp), 0, 0, 3),
		optional(parquet.Int64Value(r.Timestamp), r.Timestamp != -1, 0, 0, 4),
		optional(parquet.ByteArrayValue(r.Key), r.Key != nil, 0, 0, 5),
		optional(parquet.ByteArrayValue(r.Value), r.Value != nil, 0, 0, 6))
	if len(r.Headers) == 0 {
		return append(row, parquet.NullValue().Level(0, 0, headerKeys), parquet.NullValue().Level(0, 0, headerValues))
	}
	for i, h := range r.Headers {
		row = append(row, parquet.ByteArrayValue(h.Key).Level(min(i, 1), 1, headerKeys))
	}
	for i, h := range r.Headers {
		row = append(row, optional(parquet.ByteArrayValue(h.Value), h.Value != nil, min(i, 1), 1, headerValues))
	}
	return row
}
