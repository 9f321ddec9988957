package rules

import (
	"strconv"
	"testing"

	"lockstep/config"
)

func TestKeepForm_ObjectsAndLists(t *testing.T) {
	t.Parallel()
	loose := config.Rule{Mask: masks("form", "value.f")}
	strict := config.Rule{Strict: true, Allow: []string{"value.n"}, Mask: loose.Mask}
	for in, want := range map[string][2]string{ // under the loose rule, and the strict one
		`[ 1950, 1, 1, 5, 6 ]`:  {`[ 1950, 9, 15, 5, 6 ]`, `[ 1950, 9, 15, 5, 6 ]`},
		`[[1950,1,1]]`:          {`[[1950,9,15]]`, `[]`},
		`[42,42,42]`:            {"[" + fortyTwo + "," + fortyTwo + "," + fortyTwo + "]", `[]`},
		`{"ada@mail.test":42}`:  {`{"ada@mail.test":` + fortyTwo + "}", `{}`},
		`{"born":"01.01.1950"}`: {`{"born":"15.09.1950"}`, `{}`},
		`null`:                  {`null`, `null`},
	} {
		wantValue(t, topicOf(t, loose, false), `{"f":`+in+"}", `{"f":`+want[0]+"}")
		wantValue(t, topicOf(t, strict, false), `{"f":`+in+"}", `{"f":`+want[1]+"}")
	}
}

func TestKeepForm_EmptiesNothingInAKey(t *testing.T) {
	t.Parallel()
	topic := topicOf(t, config.Rule{Strict: true, Allow: []string{"value.n"}, Mask: masks("form", "key.f")}, true)
	if got, want := string(copyOf(t, topic, record(`{"f":[42]}`, "-")).Key), `{"f":[`+fortyTwo+"]}"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestKeepForm_ListsUnderAJSONSchema(t *testing.T) {
	t.Parallel()
	rule := config.Rule{Strict: true, Allow: []string{"value.n"}, Mask: masks("form", "value.f")}
	list := under(rule, withField(`{"type":"array","items":{"type":"integer"}}`))
	wantValue(t, list, framing+`{"f":[1950,1,1]}`, framing+`{"f":[1950,9,15]}`)
	wantValue(t, list, framing+`{"f":[42,42,42]}`, framing+`{"f":[]}`)
	wantStop(t, under(rule, withField(`{"type":"array","items":{"enum":[1,1950]}}`)), record("-", framing+`{"f":[1950,1,1]}`), "enum")
}

func TestKeepForm_EqualInEveryFormat(t *testing.T) {
	t.Parallel()
	for _, in := range []string{"01.01.1950", "192.0.2.1", "https://lovelace.org/"} {
		wantEqualEverywhere(t, "form", in, inJSON(strconv.Quote), inJSONSchema(`{"type":"string","maxLength":80}`, strconv.Quote),
			inConnect(`"type":"string"`, strconv.Quote), inAvro(`"string"`, avroText), inProtobuf("string", asItIs))
	}
}

// Years keep their range while other numbers are hashed into that of their type, so the two must not meet.
func TestKeepForm_SmallKeysStayDistinct(t *testing.T) {
	t.Parallel()
	topic, from := topicOf(t, config.Rule{Mask: masks("form", "key.payload.f")}, true), map[string]int{}
	for i := range 4000 {
		key := string(copyOf(t, topic, record(envelope(`{"field":"f","type":"int16"}`, `{"f":`+strconv.Itoa(i)+"}"), "-")).Key)
		if other, taken := from[key]; taken {
			t.Fatalf("%d and %d both become %s", other, i, key)
		}
		from[key] = i
	}
}
