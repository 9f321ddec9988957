package api

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"

	"lockstep/internal/model"
)

// intent is what the body of a request asks for, as far as roles and the audit log need it.
type intent struct {
	role      Role   // the least, unless it is a dry run
	dryRun    bool   // changes nothing, so the route's own role is enough
	action    string // such as "retry"
	subject   string // within the link of the path, if there is one
	reason    string
	claimedBy string  // what the client wrote in by
	by        *string // the body's field that is stored with the change; nil if it has none
}

// intentReader returns the intent of a body, and the body to pass on, in which "by" names the caller's token.
type intentReader func(body []byte, c Caller) (intent, []byte, *Error)

// intentOf makes the intentReader for bodies of type T. hint shows a valid body.
func intentOf[T any](hint string, describe func(*T) intent) intentReader {
	return func(body []byte, c Caller) (intent, []byte, *Error) {
		var v T
		if bad := decodeBody(bytes.NewReader(body), &v, hint); bad != nil {
			return intent{}, nil, bad
		}
		in := describe(&v)
		if in.by != nil {
			in.claimedBy = *in.by
		}
		if c.Name == "" {
			return in, body, nil
		}
		if in.by != nil {
			*in.by = c.Name
		}
		body, err := json.Marshal(v) // the leader gets exactly what was checked
		if err != nil {
			return intent{}, nil, asError(err)
		}
		return in, body, nil
	}
}

func decodeBody[T any](body io.Reader, v *T, hint string) *Error {
	d := json.NewDecoder(body)
	d.DisallowUnknownFields()
	if err := d.Decode(v); err != nil {
		return BadRequest(hint, "read request: %v", err)
	}
	return nil
}

// readBody decodes the body of a request. If it cannot, it responds with the error and ok is false.
func readBody[T any](h *handler, w http.ResponseWriter, r *http.Request, hint string) (v T, ok bool) {
	if bad := decodeBody(r.Body, &v, hint); bad != nil {
		h.fail(w, r, bad)
		return v, false
	}
	return v, true
}

// OrderRole returns the least role that may send an order. Orders that delete from the target need RoleAdmin.
func OrderRole(o model.Order) Role {
	switch {
	case o.DryRun:
		return RoleViewer
	case o.Kind == model.OrderRebuild, o.Kind == model.OrderRefresh, o.Kind == model.OrderCarry, o.Kind == model.OrderRepair, o.Confirm != 0, o.Trim:
		return RoleAdmin
	}
	return RoleOperator
}

func orderIntent(o *model.Order) intent {
	var subjects []string
	for _, l := range o.Lanes {
		subjects = append(subjects, fmt.Sprintf("%s/%d", l.Topic, l.Partition))
	}
	subjects = append(subjects, o.Topics...)
	for _, g := range o.Groups {
		subjects = append(subjects, "group "+g)
	}
	if o.All {
		subjects = append(subjects, "all stopped lanes")
	}
	return intent{role: OrderRole(*o), dryRun: o.DryRun, action: string(o.Kind), subject: someOf(subjects), reason: o.Reason, by: &o.By}
}

func (h failoverHandler) intent(f *FailoverRequest) intent {
	action := string(h.kind)
	switch {
	case f.Resume:
		action += " resume"
	case f.Abort:
		action += " abort"
	case f.Force:
		action = "forced " + action
	}
	return intent{role: RoleAdmin, dryRun: f.DryRun, action: action, subject: someOf(f.Options.Topics), reason: f.Reason, by: &f.By}
}

func clusterOrderIntent(o *ClusterOrder) intent {
	role := RoleOperator
	if o.Kind == ClusterRemove {
		role = RoleAdmin
	}
	return intent{role: role, dryRun: o.DryRun, action: o.Kind, subject: o.Member, reason: o.Reason, by: &o.By}
}

// someOf lists the first names, and counts the rest.
func someOf(names []string) string {
	const most = 10
	if len(names) <= most {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:most], ", "), len(names)-most)
}
