package apiview

import (
	"encoding/json"
	"reflect"
	"testing"
	"time"

	"lockstep/failover/drill"
)

// fill gives every field below v a value of its own.
func fill(v reflect.Value, n *int64) {
	switch *n++; {
	case v.Type() == reflect.TypeFor[time.Time]():
		v.Set(reflect.ValueOf(time.Unix(*n, 0)))
	case v.Kind() == reflect.Struct:
		for i := range v.NumField() {
			fill(v.Field(i), n)
		}
	case v.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(v.Index(0), n)
	case v.Kind() == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem(), n)
	default:
		v.Set(reflect.ValueOf(*n + 'A').Convert(v.Type()))
	}
}

func TestDrill_IsTheJSONOfTheCommand(t *testing.T) {
	t.Parallel()
	var r drill.Report
	fill(reflect.ValueOf(&r).Elem(), new(int64))
	want, _ := json.Marshal(r)
	if got, err := json.Marshal(Drill(r)); err != nil || string(got) != string(want) {
		t.Errorf("got  %s, %v\nwant %s", got, err, want)
	}
}
