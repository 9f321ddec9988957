package kafkatest

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"lockstep/internal/test/simnet"
)

// ServeHTTP starts a server that t.Cleanup stops. Unlike httptest.NewServer, it also works on simulated time.
func ServeHTTP(t testing.TB, handler http.Handler) *httptest.Server {
	t.Helper()
	server := unstartedServer(t, handler)
	server.Start()
	return server
}

func unstartedServer(t testing.TB, handler http.Handler) *httptest.Server {
	t.Helper()
	l, err := simnet.Listen(t.Context(), "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := &httptest.Server{Listener: l, Config: &http.Server{Handler: handler}}
	t.Cleanup(server.Close)
	return server
}
