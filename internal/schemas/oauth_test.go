package schemas

import (
	"context"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"lockstep/config"
	"lockstep/internal/test/kafkatest"
)

//lockstep:race
func TestClient_OAuth(t *testing.T) {
	t.Parallel()
	tokens, registry := kafkatest.NewTokenServer(t, 3*time.Second), kafkatest.NewRegistry(t, kafkatest.RegistryOptions{})
	var sent atomic.Pointer[http.Header]
	registry.Intercept(func(r *http.Request) int { sent.Store(&r.Header); return 0 })
	open := func(secret string) *client {
		c := newClient(config.Cluster{Name: "a", SchemaRegistry: &config.SchemaRegistry{URL: registry.URL, LogicalCluster: "lsrc-1", IdentityPoolID: "pool-1",
			OAuth: &config.OAuth{TokenURL: tokens.URL, TokenCAFile: tokens.CAFile, ClientID: kafkatest.TokenClientID, ClientSecret: config.NewSecret(secret)}}})
		t.Cleanup(c.http.CloseIdleConnections)
		return c
	}
	c := open(kafkatest.TokenClientSecret)
	read := func(ctx context.Context, _ int) error { _, err := c.mode(ctx, ""); return err }
	if err := each(t.Context(), make([]int, 20), read); err != nil || tokens.Issued() != 1 {
		t.Fatalf("%d tokens for 20 requests: %v", tokens.Issued(), err)
	}
	h := sent.Load()
	first := h.Get("Authorization")
	if !strings.HasPrefix(first, "Bearer "+kafkatest.TokenStart) || h.Get("target-sr-cluster") != "lsrc-1" || h.Get("Confluent-Identity-Pool-Id") != "pool-1" {
		t.Errorf("the headers are %v", h)
	}
	kafkatest.Eventually(t, 30*time.Second, func() (bool, string) {
		if err := read(t.Context(), 0); err != nil {
			t.Fatal(err)
		}
		return sent.Load().Get("Authorization") != first, "the token is not renewed"
	})

	c = open("hunter3")
	if err := read(t.Context(), 0); err == nil || strings.Contains(err.Error(), "hunter3") || !strings.Contains(err.Error(), "clusters.a.schema_registry.oauth.client_id") {
		t.Errorf("with a wrong secret: %v", err)
	}
}
