package apexkv

import (
	"errors"
	"fmt"
	"slices"
)

// Every [*Error] matches exactly one of these outcomes with [errors.Is].
var (
	// ErrNotApplied means that the call changed nothing. Repeating it is safe.
	ErrNotApplied = errors.New("not applied")
	// ErrUnknownOutcome means that the write may have been applied, or may still be.
	// Read the key before you repeat it.
	ErrUnknownOutcome = errors.New("outcome unknown")
	// ErrResultLost means that the write was applied, but its result is lost. Do not repeat it.
	ErrResultLost = errors.New("applied, but the result is lost")
)

// ErrNotFound is what reads return for a missing key. It is a result, like [io.EOF], and no [*Error].
var ErrNotFound = errors.New("apexkv: key not found")

// Error is a failed call.
type Error struct {
	Code    string // Stable, such as "NO_LEADER".
	Message string // For people; it may change.
	Outcome error  // ErrNotApplied, ErrUnknownOutcome or ErrResultLost.
	cause   error
}

func (e *Error) Error() string {
	return fmt.Sprintf("apexkv: %s (%v): %s", e.Code, e.Outcome, e.Message)
}

// Unwrap returns the outcome, and the context's error if that ended the call.
func (e *Error) Unwrap() []error {
	if e.cause == nil {
		return []error{e.Outcome}
	}
	return []error{e.Outcome, e.cause}
}

func notApplied(code, message string) *Error {
	return &Error{Code: code, Message: message, Outcome: ErrNotApplied}
}

func hasCode(err error, codes ...string) bool {
	var failure *Error
	return errors.As(err, &failure) && slices.Contains(codes, failure.Code)
}

func badArgument(format string, args ...any) *Error {
	return notApplied("BAD_ARGUMENT", fmt.Sprintf(format, args...))
}

func uncertain(cause string) *Error {
	message := "the write may have been applied; read the key before you retry (" + cause + ")"
	return &Error{Code: "UNCERTAIN", Message: message, Outcome: ErrUnknownOutcome}
}
