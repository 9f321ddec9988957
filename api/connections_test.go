package api

import (
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"testing"
	"testing/synctest"
	"time"
)

//lockstep:race
func TestConnections_FullServerStillAnswersHealthChecks(t *testing.T) {
	t.Parallel()
	srv := httptest.NewUnstartedServer(Handler(newFake(), nil, nil))
	srv.Config.ConnState = (&connections{limit: 3}).changed
	srv.Start()
	defer srv.Close()
	var held []net.Conn
	for range 3 {
		conn, err := new(net.Dialer).DialContext(t.Context(), "tcp", srv.Listener.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		held = append(held, conn)
	}
	resp, err := srv.Client().Get(srv.URL + "/healthz")
	if err != nil || resp.StatusCode != http.StatusOK {
		t.Fatalf("%v, %v", resp, err)
	}
	resp.Body.Close()
	_ = held[0].SetReadDeadline(time.Now().Add(time.Minute))
	if _, err := held[0].Read(make([]byte, 1)); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("the oldest connection is open: %v", err)
	}
}

//lockstep:race
func TestConnections_LongRequestsAreClosedLast(t *testing.T) {
	t.Parallel()
	c := &connections{limit: 2}
	failover, newer, newest := new(net.TCPConn), new(net.TCPConn), new(net.TCPConn)
	for _, conn := range []net.Conn{failover, newer} {
		c.track(conn, http.StateNew)
		c.track(conn, http.StateActive)
	}
	if victim := c.track(newest, http.StateNew); victim != net.Conn(newer) {
		t.Error("the newer request was not closed")
	}
	c.track(newer, http.StateIdle)
	if n := len(c.idle) + len(c.active); n != 2 {
		t.Errorf("%d connections", n)
	}
}

func TestGate_GuessingIsSlowWhetherRightOrWrong(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := NewHandler(newFake(), securedOptions())
		for range failedLoginBurst {
			ask(t, h, "GET", "/api/v1/status", "", bearing("planted-wrong-token"))
		}
		began := time.Now()
		if w := ask(t, h, "GET", "/healthz", "", bearing("planted-wrong-token")); w.Code != 200 || time.Since(began) != 0 {
			t.Errorf("health check: %d after %s", w.Code, time.Since(began))
		}
		if w := ask(t, h, "GET", "/api/v1/status", "", bearing("planted-wrong-token")); w.Code != 429 || time.Since(began) != guessDelay {
			t.Errorf("wrong token: %d after %s", w.Code, time.Since(began))
		}
		if w := ask(t, h, "GET", "/api/v1/status", "", as(RoleViewer)); w.Code != 200 || time.Since(began) != 2*guessDelay {
			t.Errorf("valid token: %d after %s", w.Code, time.Since(began))
		}
	})
}
