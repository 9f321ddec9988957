package format

import (
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
)

// connectLogical returns the logical type of a Kafka Connect schema with a name of Connect's or Debezium's. connectType is such as
// int16 or string; a name on the wrong type is ignored.
func connectLogical(connectType, name string, parameters map[string]string) logicalType {
	switch connectType {
	case "int8":
		return logicalType{logical: logicalRange, bounds: bounds{math.MinInt8, math.MaxInt8}}
	case "int16":
		return logicalType{logical: logicalRange, bounds: bounds{math.MinInt16, math.MaxInt16}}
	case "int32", "int64":
		return connectIntegers[connectType+" "+name]
	case "bytes":
		return connectBytes(name, parameters)
	case "string":
		if t := connectText(name, parameters["allowed"]); t != nil {
			return t.logicalType()
		}
	}
	return logicalType{}
}

var connectIntegers = map[string]logicalType{
	"int32 org.apache.kafka.connect.data.Date":      {logical: logicalTimestamp, name: "date", unit: day},
	"int32 org.apache.kafka.connect.data.Time":      {logical: logicalTimeOfDay, name: "time", unit: time.Millisecond},
	"int64 org.apache.kafka.connect.data.Timestamp": {logical: logicalTimestamp, name: "timestamp", unit: time.Millisecond},
	"int32 io.debezium.time.Date":                   {logical: logicalDebeziumTimestamp, name: "date", unit: day},
	"int64 io.debezium.time.Timestamp":              {logical: logicalDebeziumTimestamp, name: "timestamp", unit: time.Millisecond},
	"int64 io.debezium.time.MicroTimestamp":         {logical: logicalDebeziumTimestamp, name: "timestamp", unit: time.Microsecond},
	"int64 io.debezium.time.NanoTimestamp":          {logical: logicalDebeziumTimestamp, name: "timestamp", unit: time.Nanosecond},
	"int32 io.debezium.time.Time":                   debeziumTime(time.Millisecond),
	"int64 io.debezium.time.MicroTime":              debeziumTime(time.Microsecond),
	"int64 io.debezium.time.NanoTime":               debeziumTime(time.Nanosecond),
	"int32 io.debezium.time.Year":                   {logical: logicalRange, name: "year", bounds: bounds{1901, 2155}}, // MySQL's range
}

func debeziumTime(unit time.Duration) logicalType {
	return logicalType{logical: logicalRange, name: "time", unit: unit, bounds: bounds{0, int64(day/unit) - 1}}
}

func connectBytes(name string, parameters map[string]string) logicalType {
	switch name {
	case "org.apache.kafka.connect.data.Decimal":
		precision, _ := strconv.Atoi(parameters["connect.decimal.precision"]) // 0 is unlimited
		scale, _ := strconv.Atoi(parameters["scale"])
		return logicalType{logical: logicalDecimal, name: "decimal", decimal: decimal{precision, scale}}
	case "io.debezium.data.Bits":
		return logicalType{logical: logicalOpaque, name: "bits", zero: []byte{0}}
	}
	return logicalType{}
}

func connectText(name, allowed string) *textType {
	switch name {
	case "io.debezium.time.ZonedTimestamp", "io.debezium.time.IsoTimestamp":
		return timestampText
	case "io.debezium.time.ZonedTime", "io.debezium.time.IsoTime":
		return timeText
	case "io.debezium.time.IsoDate":
		return zonedDateText
	case "io.debezium.time.Interval":
		return durationText
	case "io.debezium.data.Uuid":
		return uuidText
	case "io.debezium.data.Json":
		return jsonText
	case "io.debezium.data.Xml":
		return xmlText
	case "io.debezium.data.Enum", "io.debezium.data.EnumSet":
		symbols := strings.Split(allowed, ",")
		return &textType{name: "enum", zero: symbols[0], valid: func(s string) bool {
			if name == "io.debezium.data.Enum" {
				return slices.Contains(symbols, s)
			}
			return s == "" || !slices.ContainsFunc(strings.Split(s, ","), func(one string) bool { return !slices.Contains(symbols, one) })
		}}
	}
	return nil
}

// origin is POINT(0 0) as well-known binary.
var origin = append([]byte{1, 1}, make([]byte, 19)...)

// connectStruct returns the display name of a struct that encodes one value, and the logical types of its fields.
func connectStruct(name string) (string, map[string]logicalType) {
	switch name {
	case "io.debezium.data.VariableScaleDecimal":
		return "decimal", map[string]logicalType{"scale": {logical: logicalUnit}, "value": {logical: logicalUnscaled}}
	case "io.debezium.data.geometry.Geometry", "io.debezium.data.geometry.Geography", "io.debezium.data.geometry.Point":
		return "geometry", map[string]logicalType{"srid": {logical: logicalUnit}, "wkb": {logical: logicalOpaque, name: "geometry", zero: origin}}
	}
	return "", nil
}
