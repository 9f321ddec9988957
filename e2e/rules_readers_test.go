package e2e

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/test/kafkatest"
)

const typedPeople = 60

// typedTopic has one record for each person, in their order.
type typedTopic struct {
	name   string
	app    *kafkatest.TypedApplication
	broken string // a field with a type that no hash has, for the negative control

	originals, copies []kafkatest.TypedRecord
}

// Spring Kafka and pydantic write records from typed classes, and read the copies that the unedited suggested rules make.
func TestStaging_TypedReadersReadEveryCopy(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	people, prefix := inventPeople(), kafkatest.TopicName(t)+"."
	topics := writeTypedTopics(t, people)
	var names []string
	for _, topic := range topics {
		names = append(names, topic.produce(t, src, prefix))
	}

	c := linkBetween(src, dst, names, "purpose: staging").complete(t)
	suggested := lockstep(t, "rules", "suggest", c.links[0].name, "-c", c.write(t)).want(t, 0)
	s := serviceWithRules(t, c, strings.Split(suggested.stdout, "\n")...)
	s.command("run", "--once").want(t, 0)
	for _, topic := range topics {
		topic.readCopies(t, dst, prefix)
	}

	t.Run("readers", func(t *testing.T) { checkTypedReaders(t, topics) })
	t.Run("leaks", func(t *testing.T) { checkTypedLeaks(t, topics, people, suggested.stdout+suggested.stderr) })
	t.Run("joins", func(t *testing.T) { checkTypedJoins(t, topics) })
	t.Run("rules test", func(t *testing.T) {
		tested := lockstep(t, "rules", "test", s.link(), "-c", s.file).want(t, 0)
		if strings.Contains(strings.Join(strings.Fields(tested.stdout+tested.stderr), " "), "changes its form") {
			t.Errorf("a suggested mask changes a field's form\n%s", tested)
		}
	})
	if t.Failed() {
		t.Logf("the suggested rules:\n%s", suggested.stdout)
	}
}

// inventPeople makes up values that no mask has in its lists.
func inventPeople() []kafkatest.Person {
	people := make([]kafkatest.Person, typedPeople)
	for i := range people {
		word := []string{"Quor", "Zyl", "Vrask", "Xan", "Jorv", "Thul"}[i%6] + []string{"ab", "ek", "im", "ov", "ur", "ad", "el", "is", "on", "ut"}[i/6]
		people[i] = kafkatest.Person{
			Given: word + "ine", Family: word + "wick", Street: word + "gate Road", City: word + "mouth",
			Email: strings.ToLower(word + "ine." + word + "wick@mail.example.org"), Login: fmt.Sprintf("%sx%d", strings.ToLower(word), 10+i),
			Phone: fmt.Sprintf("+44 7700 900%03d", 100+13*i), IP: fmt.Sprintf("10.147.%d.%d", 100+i, 250-i),
			Born: time.Date(1950+i*5/6, time.Month(1+i%12), 1+i*11%28, 0, 0, 0, 0, time.UTC).Format(time.DateOnly),
		}
	}
	return people
}

func writeTypedTopics(t *testing.T, people []kafkatest.Person) []*typedTopic {
	t.Helper()
	spring, pydantic := kafkatest.NewSpringApplication(t), kafkatest.NewPydanticApplication(t)
	topics := []*typedTopic{
		{name: "customers", app: spring, broken: "gender"},
		{name: "policies", app: spring, broken: "dateOfBirth"},
		{name: "payments", app: spring, broken: "clientIp"},
		{name: "orders", app: spring, broken: "status"},
		{name: "user-events", app: spring, broken: "birthDate"},
		{name: "employees", app: spring, broken: "bloodType"},
		{name: "accounts", app: pydantic, broken: "date_of_birth"},
		{name: "appointments", app: pydantic, broken: "duration"},
		{name: "calls", app: pydantic, broken: "userId"},
		{name: "cloud-events", app: pydantic, broken: "recipient"},
		{name: "patients", app: pydantic, broken: "birthDate"},
		{name: "subscribers", app: pydantic, broken: "email"},
		{name: "text-messages", app: pydantic, broken: "sent_at"},
		{name: "profiles", app: pydantic, broken: "avatar_url"},
	}
	for _, r := range slices.Concat(spring.Write(t, people), pydantic.Write(t, people)) {
		topic := typedTopicNamed(topics, r.Topic)
		topic.originals = append(topic.originals, r)
	}
	return topics
}

func typedTopicNamed(topics []*typedTopic, name string) *typedTopic {
	return topics[slices.IndexFunc(topics, func(topic *typedTopic) bool { return topic.name == name })]
}

// produce creates the topic with the originals, and returns its name on the cluster.
func (tt *typedTopic) produce(t *testing.T, src kafkatest.Target, prefix string) string {
	t.Helper()
	o := kafkatest.TopicOptions{Name: prefix + tt.name}
	if tt.name == "subscribers" {
		o.Configs = map[string]string{"cleanup.policy": "compact"}
	}
	var records []*kgo.Record
	for _, original := range tt.originals {
		r := &kgo.Record{Key: []byte(original.Key), Value: []byte(original.Value)}
		for _, name := range slices.Sorted(maps.Keys(original.Headers)) {
			r.Headers = append(r.Headers, kgo.RecordHeader{Key: name, Value: []byte(original.Headers[name])})
		}
		records = append(records, r)
	}
	kafkatest.Produce(t, src, kafkatest.Topic(t, src, o), 0, records)
	return o.Name
}

func (tt *typedTopic) readCopies(t *testing.T, dst kafkatest.Target, prefix string) {
	t.Helper()
	for _, r := range kafkatest.Read(t, dst, prefix+tt.name, 0, false) {
		headers := map[string]string{}
		for _, h := range r.Headers {
			headers[h.Key] = string(h.Value)
		}
		tt.copies = append(tt.copies, kafkatest.TypedRecord{Topic: tt.name, Key: string(r.Key), Value: string(r.Value), Headers: headers})
	}
	if len(tt.originals) != typedPeople || len(tt.copies) != typedPeople {
		t.Fatalf("%s has %d originals and %d copies, want %d", tt.name, len(tt.originals), len(tt.copies), typedPeople)
	}
}

// brokenRecord is the first original with a hash in one field.
func (tt *typedTopic) brokenRecord(t *testing.T) kafkatest.TypedRecord {
	t.Helper()
	r := tt.originals[0]
	r.Value = strings.Replace(r.Value, fmt.Sprintf("%q:%s", tt.broken, typedField(t, r, tt.broken)), fmt.Sprintf(`%q:"k3v9xq2m"`, tt.broken), 1)
	return r
}

// typedField returns a field of the value as JSON.
func typedField(t *testing.T, r kafkatest.TypedRecord, name string) string {
	t.Helper()
	var fields map[string]json.RawMessage
	if err := json.Unmarshal([]byte(r.Value), &fields); err != nil || fields[name] == nil {
		t.Fatalf("no field %s in %v: %v", name, r, err)
	}
	return string(fields[name])
}

// checkTypedReaders starts each application once, for the originals, the copies and a broken record of all its topics.
func checkTypedReaders(t *testing.T, topics []*typedTopic) {
	input := map[*kafkatest.TypedApplication][]kafkatest.TypedRecord{}
	for _, topic := range topics {
		input[topic.app] = append(slices.Concat(input[topic.app], topic.originals, topic.copies), topic.brokenRecord(t))
	}
	results := map[*kafkatest.TypedApplication][]kafkatest.Deserialized{}
	for app, records := range input {
		results[app] = app.Read(t, records)
	}
	for _, topic := range topics {
		read := results[topic.app]
		originals, copies, broken := read[:typedPeople], read[typedPeople:2*typedPeople], read[2*typedPeople]
		results[topic.app] = read[2*typedPeople+1:]
		if broken.Error == "" {
			t.Errorf("%s: the reader accepts a hash in %s", topic.name, topic.broken)
		}
		var failed []int
		for i, original := range originals {
			if original.Class == "" {
				t.Fatalf("%s: the reader rejects the original %v: %s", topic.name, topic.originals[i], original.Error)
			}
			if copies[i] != original {
				failed = append(failed, i)
			}
		}
		if len(failed) > 0 {
			i := failed[0]
			t.Errorf("%s: %d of %d copies are not read as their original's class; the first gives %+v\noriginal: %v\ncopy:     %v",
				topic.name, len(failed), typedPeople, copies[i], topic.originals[i], topic.copies[i])
		}
	}
}

// identifying returns a person's values in the spellings that the applications write. Email addresses contain the names.
func identifying(p kafkatest.Person) []string {
	national := strings.TrimPrefix(p.Phone, "+44 ")
	return []string{p.Given, p.Family, p.Street, p.City, p.Login, p.IP, national, strings.ReplaceAll(national, " ", ""),
		base64.StdEncoding.EncodeToString([]byte(p.Given + " " + p.Family))}
}

// birthDates returns a person's date of birth in the spellings that the applications write.
func birthDates(p kafkatest.Person) []string {
	born, _ := time.Parse(time.DateOnly, p.Born)
	return []string{p.Born, born.Format("02.01.2006"), born.Format("01/02/2006"), born.Format("[2006,1,2]"),
		born.Format(`"year":2006,"month":1,"day":2}`), fmt.Sprintf(":%d,", born.UnixMilli())}
}

func valuesIn(text string, values []string) []string {
	text = strings.ToLower(text)
	return slices.DeleteFunc(slices.Clone(values), func(v string) bool { return !strings.Contains(text, strings.ToLower(v)) })
}

// checkTypedLeaks looks for a date of birth only in that person's records, because a mask may give it to another person.
func checkTypedLeaks(t *testing.T, topics []*typedTopic, people []kafkatest.Person, suggested string) {
	var everyone []string
	for _, p := range people {
		everyone = append(everyone, identifying(p)...)
		if found := valuesIn(suggested, slices.Concat(identifying(p), birthDates(p))); len(found) > 0 {
			t.Errorf("rules suggest prints %q", found)
		}
	}
	var firstOriginals string
	for _, topic := range topics {
		firstOriginals += fmt.Sprintln(topic.originals[0])
		var leaks []string
		for i, r := range topic.copies {
			if found := valuesIn(fmt.Sprint(r), slices.Concat(everyone, birthDates(people[i]))); len(found) > 0 {
				leaks = append(leaks, fmt.Sprintf("%q in %v", found, r))
			}
		}
		if len(leaks) > 0 {
			t.Errorf("%s: %d copies have personal values; the first has %s", topic.name, len(leaks), leaks[0])
		}
	}
	planted := slices.Concat(identifying(people[0]), birthDates(people[0]))
	if found := valuesIn(firstOriginals, planted); !slices.Equal(found, planted) {
		t.Errorf("the search finds only %q in the originals, want %q", found, planted)
	}
}

func checkTypedJoins(t *testing.T, topics []*typedTopic) {
	keys := map[string]bool{}
	for i, subscriber := range typedTopicNamed(topics, "subscribers").copies {
		keys[subscriber.Key] = true
		for _, name := range []string{"subscribers", "customers", "accounts"} {
			if email := typedField(t, typedTopicNamed(topics, name).copies[i], "email"); email != `"`+subscriber.Key+`"` {
				t.Fatalf("subscriber %d has the key %q, but the email address %s in %s", i, subscriber.Key, email, name)
			}
		}
	}
	if len(keys) != typedPeople {
		t.Errorf("the compacted topic has %d distinct keys, want %d", len(keys), typedPeople)
	}
}
