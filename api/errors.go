package api

import (
	"context"
	"errors"
	"fmt"
	"net/http"
)

// Error is an error with a code for programs and a hint for people. It is the "error" of
// {"schema":1,"error":{"code","message","hint"}}.
type Error struct {
	Status  int    `json:"-"` // HTTP status; 0 is 500
	Code    string `json:"code"`
	Message string `json:"message"`
	Hint    string `json:"hint"`
}

// The codes of errors.
const (
	CodeBadRequest       = "bad_request"
	CodeForbiddenHost    = "forbidden_host"
	CodeForbiddenOrigin  = "forbidden_origin"
	CodeMethodNotAllowed = "method_not_allowed"
	CodeNotFound         = "not_found"
	CodeNotReady         = "not_ready"
	CodeTimeout          = "timeout"
	CodeRefused          = "refused"
	CodeUnauthorized     = "unauthorized"
	CodeForbidden        = "forbidden"
	CodeRateLimited      = "rate_limited"
	CodeTooLarge         = "too_large"
	CodeInternal         = "internal"
)

// Error implements error: the message, and the hint where there is one.
func (e *Error) Error() string {
	if e.Hint == "" {
		return e.Message
	}
	return e.Message + " (" + e.Hint + ")"
}

// NotFound returns the error for an unknown name in a request; hint says where existing names are listed.
func NotFound(hint, format string, args ...any) *Error {
	return &Error{Status: http.StatusNotFound, Code: CodeNotFound, Message: fmt.Sprintf(format, args...), Hint: hint}
}

// BadRequest returns the error for an invalid request; hint says what is allowed.
func BadRequest(hint, format string, args ...any) *Error {
	return &Error{Status: http.StatusBadRequest, Code: CodeBadRequest, Message: fmt.Sprintf(format, args...), Hint: hint}
}

// Refused returns the error for a request that is not allowed here or now; hint says what to do instead.
func Refused(hint, format string, args ...any) *Error {
	return &Error{Status: http.StatusConflict, Code: CodeRefused, Message: fmt.Sprintf(format, args...), Hint: hint}
}

// errorAnswer is the body of every error response.
type errorAnswer struct {
	Schema int    `json:"schema"`
	Error  *Error `json:"error"`
}

// asError converts any error to an *Error. A cancelled or expired context becomes a timeout, even when wrapped.
func asError(err error) *Error {
	var known *Error
	switch {
	case errors.As(err, &known):
		if known.Status == 0 {
			c := *known
			c.Status = http.StatusInternalServerError
			return &c
		}
		return known
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled):
		return &Error{Status: http.StatusGatewayTimeout, Code: CodeTimeout, Message: err.Error(), Hint: "retry the request"}
	default:
		return &Error{Status: http.StatusInternalServerError, Code: CodeInternal, Message: err.Error(), Hint: "see the service's log for details"}
	}
}
