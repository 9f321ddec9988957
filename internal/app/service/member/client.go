package member

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
)

// callMember sends a request about a link to another node's ServeCalls. It is a GET if in is nil, and otherwise a POST.
func callMember[Out any](ctx context.Context, m *Member, id, link, endpoint string, in any) (out Out, err error) {
	method, body := http.MethodGet, io.Reader(http.NoBody)
	if in != nil {
		b, err := json.Marshal(in)
		if err != nil {
			return out, err
		}
		method, body = http.MethodPost, bytes.NewReader(b)
	}
	path := strings.Replace(memberPath, "{link}", url.PathEscape(link), 1) + endpoint
	req, err := http.NewRequestWithContext(ctx, method, "http://member"+path, body)
	if err != nil {
		return out, err
	}
	resp, err := m.node.Client(id).Do(req)
	if err != nil {
		return out, fmt.Errorf("ask node %s: %w", id, errors.Unwrap(err))
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		text, _ := io.ReadAll(io.LimitReader(resp.Body, 4<<10))
		return out, fmt.Errorf("node %s: %s", id, strings.TrimSpace(string(text)))
	}
	if err := json.NewDecoder(resp.Body).Decode(&out); err != nil {
		return out, fmt.Errorf("read the response of node %s: %w", id, err)
	}
	return out, nil
}
