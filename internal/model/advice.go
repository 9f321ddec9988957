package model

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Advice is a remedy as data. Its sentence, its next steps and the console's buttons all follow from it.
type Advice []Clause

// Clause is a part of a remedy: a command with the words around it, or only words.
type Clause struct {
	Before string `json:",omitempty"`
	Command
	After string `json:",omitempty"`
}

// Say returns advice without a command.
func Say(text string) Advice { return Command{}.In(text, "") }

// In returns the advice to run a command, with the words before and after it.
func (c Command) In(before, after string) Advice {
	if before == "" && c.Line == "" {
		return nil
	}
	return Advice{{before, c, after}}
}

// And appends more clauses.
func (a Advice) And(more ...Advice) Advice { return slices.Concat(a, slices.Concat(more...)) }

// Or returns other if there is no advice.
func (a Advice) Or(other Advice) Advice {
	if len(a) == 0 {
		return other
	}
	return a
}

// Prefixed puts words before the first clause.
func (a Advice) Prefixed(words string) Advice {
	a = slices.Clone(a)
	if len(a) > 0 {
		a[0].Before = words + a[0].Before
	}
	return a
}

// HasCommand reports whether any clause has a command.
func (a Advice) HasCommand() bool {
	return slices.ContainsFunc(a, func(c Clause) bool { return c.Line != "" })
}

// String returns the sentence. A semicolon precedes each later clause, unless that starts with a comma.
func (a Advice) String() (sentence string) {
	for i, c := range a {
		if i > 0 && !strings.HasPrefix(c.Before, ",") {
			sentence += "; "
		}
		sentence += c.Before + c.Line + c.After
	}
	return sentence
}

// Steps returns one step for each clause.
func (a Advice) Steps() (steps []NextStep) {
	for _, c := range a {
		switch {
		case c.After != "":
			c.Before += "this command" + c.After
		case c.Before == Automatic:
			c.Before = "wait: Lockstep retries automatically"
		}
		steps = append(steps, NextStep{Text: strings.Trim(c.Before, " ,:"), Command: c.Line, Action: c.Action})
	}
	return steps
}

// Fields returns the fields Remedy and Advice of a released type, which must keep its sentence and stay comparable.
// A remedy without a command needs only the sentence.
func (a Advice) Fields() (string, *Advice) {
	if !a.HasCommand() {
		return a.String(), nil
	}
	return a.String(), new(a)
}

// AdviceOf is the reverse of Fields. If the sentence has been replaced since, it counts alone.
func AdviceOf(sentence string, a *Advice) Advice {
	if a == nil || a.String() != sentence {
		return Say(sentence)
	}
	return *a
}

// AdvisedError is an error whose text ends with its remedy.
type AdvisedError interface {
	error
	Advice() Advice
}

// Wrap returns an AdvisedError.
func (a Advice) Wrap(err error) error { return &advisedError{fmt.Errorf("%w; %s", err, a), a} }

// Unwrapped is the reverse of Wrap: it returns text, which contains err's, without the remedy of err, and that remedy.
func Unwrapped(text string, err error) (string, Advice) {
	if e, ok := errors.AsType[AdvisedError](err); ok {
		return strings.Replace(text, "; "+e.Advice().String(), "", 1), e.Advice()
	}
	return text, nil
}

type advisedError struct {
	error
	advice Advice
}

func (e *advisedError) Advice() Advice { return e.advice }
func (e *advisedError) Unwrap() error  { return e.error }
