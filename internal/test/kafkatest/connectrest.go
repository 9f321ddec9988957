package kafkatest

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"testing"
	"time"
)

// connectorStatus is the response to GET /connectors/NAME/status.
type connectorStatus struct {
	Connector connectState   `json:"connector"`
	Tasks     []connectState `json:"tasks"`
}

type connectState struct {
	State  string `json:"state"`
	Worker string `json:"worker_id"`
	Trace  string `json:"trace"`
}

// URL returns the address of the worker's REST API.
func (w *Connect) URL() string { return "http://" + w.addr }

// Create creates a connector and waits until it runs.
func (w *Connect) Create(t testing.TB, connector string, config map[string]string) {
	t.Helper()
	body, err := json.Marshal(config)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := w.request(t.Context(), http.MethodPut, "/connectors/"+connector+"/config", body); err != nil {
		t.Fatal(err)
	}
	Eventually(t, 30*time.Second, func() (bool, string) { return w.Runs(t, connector) })
}

// Runs reports whether a connector and its tasks run on this worker, and their status. It fails the test if one has failed.
func (w *Connect) Runs(t testing.TB, connector string) (bool, string) {
	t.Helper()
	body, err := w.request(t.Context(), http.MethodGet, "/connectors/"+connector+"/status", nil)
	if err != nil {
		return false, err.Error()
	}
	var status connectorStatus
	if err := json.Unmarshal(body, &status); err != nil {
		t.Fatalf("%s: %v", body, err)
	}
	runs := len(status.Tasks) > 0
	for _, s := range append(status.Tasks, status.Connector) {
		if s.State == "FAILED" {
			t.Fatalf("connector %s has failed: %s", connector, s.Trace)
		}
		runs = runs && s.State == "RUNNING" && s.Worker == w.addr // a copied status names a worker of the other cluster
	}
	return runs, string(body)
}

func (w *Connect) awaitHealthy(t testing.TB) {
	t.Helper()
	Eventually(t, 30*time.Second, func() (bool, string) {
		if w.proc.exited() {
			t.Fatalf("Kafka Connect has exited: %v", w.proc.err)
		}
		_, err := w.request(t.Context(), http.MethodGet, "/health", nil)
		return err == nil, fmt.Sprint(err)
	})
}

func (w *Connect) request(ctx context.Context, method, path string, body []byte) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, Deadline(15*time.Second))
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, method, w.URL()+path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Content-Type", "application/json")
	req.Close = true
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	out, err := io.ReadAll(resp.Body)
	if resp.StatusCode >= http.StatusMultipleChoices {
		return nil, fmt.Errorf("%s %s: %s: %s", method, path, resp.Status, out)
	}
	return out, err
}
