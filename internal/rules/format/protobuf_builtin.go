package format

// protoBuiltIn declares the types that a schema may import without a reference in Confluent's registry. Left out are those that
// describe schemas and options: descriptor.proto, type.proto, api.proto and confluent/meta.proto. They can be imported and used in
// options, but not as the type of a field.
var protoBuiltIn = []string{`syntax = "proto3"; package google.protobuf;
message Any { string type_url = 1; bytes value = 2; }
message Duration { int64 seconds = 1; int32 nanos = 2; }
message Timestamp { int64 seconds = 1; int32 nanos = 2; }
message Empty {}
message FieldMask { repeated string paths = 1; }
message SourceContext { string file_name = 1; }
message Struct { map<string, Value> fields = 1; }
message ListValue { repeated Value values = 1; }
message Value { oneof kind { NullValue null_value = 1; double number_value = 2; string string_value = 3; bool bool_value = 4;
  Struct struct_value = 5; ListValue list_value = 6; } }
enum NullValue { NULL_VALUE = 0; }
message DoubleValue { double value = 1; }
message FloatValue { float value = 1; }
message Int64Value { int64 value = 1; }
message UInt64Value { uint64 value = 1; }
message Int32Value { int32 value = 1; }
message UInt32Value { uint32 value = 1; }
message BoolValue { bool value = 1; }
message StringValue { string value = 1; }
message BytesValue { bytes value = 1; }
`, `syntax = "proto3"; package google.type;
message Color { float red = 1; float green = 2; float blue = 3; google.protobuf.FloatValue alpha = 4; }
message Date { int32 year = 1; int32 month = 2; int32 day = 3; }
message DateTime { int32 year = 1; int32 month = 2; int32 day = 3; int32 hours = 4; int32 minutes = 5; int32 seconds = 6;
  int32 nanos = 7; oneof time_offset { google.protobuf.Duration utc_offset = 8; TimeZone time_zone = 9; } }
message TimeZone { string id = 1; string version = 2; }
message TimeOfDay { int32 hours = 1; int32 minutes = 2; int32 seconds = 3; int32 nanos = 4; }
message Interval { google.protobuf.Timestamp start_time = 1; google.protobuf.Timestamp end_time = 2; }
message Decimal { string value = 1; }
message Expr { string expression = 1; string title = 2; string description = 3; string location = 4; }
message Fraction { int64 numerator = 1; int64 denominator = 2; }
message LatLng { double latitude = 1; double longitude = 2; }
message LocalizedText { string text = 1; string language_code = 2; }
message Money { string currency_code = 1; int64 units = 2; int32 nanos = 3; }
message PhoneNumber { message ShortCode { string region_code = 1; string number = 2; }
  oneof kind { string e164_number = 1; ShortCode short_code = 2; } string extension = 3; }
message PostalAddress { int32 revision = 1; string region_code = 2; string language_code = 3; string postal_code = 4;
  string sorting_code = 5; string administrative_area = 6; string locality = 7; string sublocality = 8;
  repeated string address_lines = 9; repeated string recipients = 10; string organization = 11; }
message Quaternion { double x = 1; double y = 2; double z = 3; double w = 4; }
enum CalendarPeriod { CALENDAR_PERIOD_UNSPECIFIED = 0; DAY = 1; WEEK = 2; FORTNIGHT = 3; MONTH = 4; QUARTER = 5; HALF = 6; YEAR = 7; }
enum DayOfWeek { DAY_OF_WEEK_UNSPECIFIED = 0; MONDAY = 1; TUESDAY = 2; WEDNESDAY = 3; THURSDAY = 4; FRIDAY = 5; SATURDAY = 6; SUNDAY = 7; }
enum Month { MONTH_UNSPECIFIED = 0; JANUARY = 1; FEBRUARY = 2; MARCH = 3; APRIL = 4; MAY = 5; JUNE = 6; JULY = 7; AUGUST = 8;
  SEPTEMBER = 9; OCTOBER = 10; NOVEMBER = 11; DECEMBER = 12; }
`, `syntax = "proto3"; package confluent.type;
message Decimal { bytes value = 1; uint32 precision = 2; int32 scale = 3; }
`}

// protoShape says how a well-known message differs from others.
type protoShape int

const (
	shapePlain   protoShape = iota
	shapeWrapper            // stands for its only field, in paths and in keep
	shapeValue              // stands for the field that is set, and must have one
	shapeAny                // a document, or a single value if the schema lacks its type
	shapeDecimal
	shapeTimestamp
	shapeDate
)

func shapeOf(message string) protoShape {
	switch message {
	case ".google.protobuf.Struct", ".google.protobuf.ListValue", ".google.protobuf.DoubleValue", ".google.protobuf.FloatValue",
		".google.protobuf.Int64Value", ".google.protobuf.UInt64Value", ".google.protobuf.Int32Value", ".google.protobuf.UInt32Value",
		".google.protobuf.BoolValue", ".google.protobuf.StringValue", ".google.protobuf.BytesValue":
		return shapeWrapper
	case ".google.protobuf.Value":
		return shapeValue
	case ".google.protobuf.Any":
		return shapeAny
	case ".confluent.type.Decimal":
		return shapeDecimal
	case ".google.protobuf.Timestamp":
		return shapeTimestamp
	case ".google.type.Date":
		return shapeDate
	}
	return shapePlain
}

// boundsOf returns the masked values that are valid in a field of a well-known message, whatever its other fields hold. It
// returns nil if all are.
func boundsOf(message, field string) *bounds {
	switch message {
	case ".google.protobuf.Timestamp", ".google.protobuf.Duration", ".google.type.Money", ".google.type.Date", ".google.type.DateTime",
		".google.type.TimeOfDay", ".google.type.LatLng":
	default:
		return nil
	}
	if field == "seconds" && (message == ".google.protobuf.Timestamp" || message == ".google.protobuf.Duration") {
		return &bounds{minSeconds, maxSeconds}
	}
	return map[string]*bounds{
		"year": {1, 9999}, "month": {1, 12}, "day": {1, 28}, "hours": {0, 23}, "minutes": {0, 59}, "seconds": {0, 59}, "nanos": {0, 0},
		"latitude": {-90, 90}, "longitude": {-180, 180},
	}[field]
}
