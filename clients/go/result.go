package apexkv

import (
	"strconv"
	"unicode/utf8"
)

// Status says what a command did.
type Status byte

// The statuses of a [Result].
const (
	StatusOK Status = iota
	StatusValue
	StatusNotFound
	StatusConditionFailed
	StatusSkipped
	StatusFailed // Err says why.
)

// Result is the result of one command.
type Result struct {
	Status   Status
	Value    []byte // Set for StatusValue. Numbers are decimal.
	Revision uint64 // That of the change, or else of the key. 0 for a missing key.
	Err      error
}

// Bytes returns the value, or [ErrNotFound] if there is none.
func (r Result) Bytes() ([]byte, error) {
	if r.Err == nil && r.Status != StatusValue {
		return nil, ErrNotFound
	}
	return r.Value, r.Err
}

// Text is like Bytes, but fails with NOT_TEXT unless the value is UTF-8.
func (r Result) Text() (string, error) {
	value, err := r.Bytes()
	if err == nil && !utf8.Valid(value) {
		return "", notApplied("NOT_TEXT", "the value is not UTF-8; read it as bytes")
	}
	return string(value), err
}

// Int is like Bytes, but parses a decimal integer.
func (r Result) Int() (int64, error) {
	value, err := r.Bytes()
	if err != nil {
		return 0, err
	}
	return strconv.ParseInt(string(value), 10, 64)
}

// Float is like Bytes, but parses a decimal number.
func (r Result) Float() (float64, error) {
	value, err := r.Bytes()
	if err != nil {
		return 0, err
	}
	return strconv.ParseFloat(string(value), 64)
}

// OK reports whether the command ran: its condition held, and it found the key if it needs one.
func (r Result) OK() (bool, error) { return r.Status <= StatusValue, r.Err }

func failed(err error) Result { return Result{Status: StatusFailed, Err: err} }

func resultOf(status Status, revision uint64, value []byte) Result {
	switch status {
	case StatusValue:
		return Result{Status: status, Revision: revision, Value: value}
	case StatusOK, StatusNotFound, StatusConditionFailed, StatusSkipped:
		return Result{Status: status, Revision: revision}
	case 16:
		return failed(notApplied("NOT_AN_INTEGER", "the value is not a 64-bit integer; set the key to one first"))
	case 17:
		return failed(notApplied("OUT_OF_RANGE", "the result is out of range; use a smaller number"))
	case 24:
		return failed(notApplied("VALUE_TOO_LARGE", "the value would exceed proto-max-bulk-len, which is at most 512 MiB; split it over several keys"))
	case 27:
		return failed(notApplied("NOT_A_FLOAT", "the value is not a number; set the key to one first"))
	case 30:
		return failed(notApplied("WRONG_TYPE", "the key holds a collection; use Call with the commands of its type"))
	}
	return failed(&Error{Code: "MALFORMED", Message: "a command has an unknown status", Outcome: ErrUnknownOutcome})
}
