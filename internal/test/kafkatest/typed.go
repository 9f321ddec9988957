package kafkatest

import (
	_ "embed" // for the program
	"encoding/json"
	"strings"
	"testing"
)

//go:embed python/typed_models.py
var pythonTypedModels string

// Person has the personal values that a TypedApplication puts into its records. Born is written as 2006-01-02.
type Person struct {
	Given  string `json:"given"`
	Family string `json:"family"`
	Email  string `json:"email"`
	Phone  string `json:"phone"`
	Login  string `json:"login"`
	Street string `json:"street"`
	City   string `json:"city"`
	IP     string `json:"ip"`
	Born   string `json:"born"`
}

// TypedRecord is a record of a TypedApplication.
type TypedRecord struct {
	Topic   string            `json:"topic"`
	Key     string            `json:"key"`
	Value   string            `json:"value"`
	Headers map[string]string `json:"headers"`
}

// Deserialized has the class of the object that a record was read into, or the library's error.
type Deserialized struct{ Class, Error string }

// TypedApplication writes JSON records from typed classes, and reads records into them. Its program takes the argument "write"
// or "read", and has lines of JSON as its input and output. It does not connect to Kafka.
type TypedApplication struct {
	run func(t testing.TB, stdin, operation string) []string
}

// NewSpringApplication has the classes of java/Shop.java, with Spring Kafka's JsonSerializer and JsonDeserializer.
func NewSpringApplication(t testing.TB) *TypedApplication {
	t.Helper()
	j := newJob(t, "spring-kafka-3.3.10", ownSource(t, "Shop.java"))
	return &TypedApplication{func(t testing.TB, stdin, operation string) []string {
		return j.Run(t, stdin, "com.example.shop.Shop", operation)
	}}
}

// NewPydanticApplication has the models of python/typed_models.py, and the Patient of fhir.resources.
func NewPydanticApplication(t testing.TB) *TypedApplication {
	t.Helper()
	python := loadPython(t)
	return &TypedApplication{func(t testing.TB, stdin, operation string) []string {
		return strings.Split(strings.TrimSpace(execute(t, stdin, python, "-I", "-c", pythonTypedModels, operation)), "\n")
	}}
}

// Write returns, for each person in turn, one record for each of the application's topics.
func (a *TypedApplication) Write(t testing.TB, people []Person) []TypedRecord {
	t.Helper()
	return exchange[TypedRecord](t, a, "write", people)
}

// Read returns the result for each record.
func (a *TypedApplication) Read(t testing.TB, records []TypedRecord) []Deserialized {
	t.Helper()
	results := exchange[Deserialized](t, a, "read", records)
	if len(results) != len(records) {
		t.Fatalf("the program printed %d results for %d records", len(results), len(records))
	}
	return results
}

func exchange[Out, In any](t testing.TB, a *TypedApplication, operation string, in []In) []Out {
	t.Helper()
	var stdin strings.Builder
	for _, v := range in {
		if err := json.NewEncoder(&stdin).Encode(v); err != nil {
			t.Fatal(err)
		}
	}
	lines := a.run(t, stdin.String(), operation)
	out := make([]Out, len(lines))
	for i, line := range lines {
		if err := json.Unmarshal([]byte(line), &out[i]); err != nil {
			t.Fatalf("the program printed %q: %v", line, err)
		}
	}
	return out
}
