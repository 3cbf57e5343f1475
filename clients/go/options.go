package apexkv

import (
	"cmp"
	"net"
	"strconv"
	"strings"
	"sync"
	"time"
)

// Options are the settings of a client. A zero field has its default.
type Options struct {
	// Timeout bounds all attempts of a call whose context has no deadline. Default: 15 s.
	Timeout time.Duration
	// ConnectTimeout bounds the TCP connection and the greeting together. Default: 2 s.
	ConnectTimeout time.Duration
	// StallTimeout is how long a node may be silent while a request is in flight. Default: 3 s.
	StallTimeout time.Duration
	// Attempts ends a call after this many failures. By default only the deadline ends it.
	Attempts int
	// BackoffMin and BackoffMax bound the pause between attempts. Default: 10 ms and 500 ms.
	BackoffMin, BackoffMax time.Duration
	// DisableSessions sends writes without a session. One whose reply is lost is not retried.
	DisableSessions bool
	// DisableRedirects keeps to the given addresses: nodes forward requests, and the client learns
	// no members.
	DisableRedirects bool
	// Ordered fails a call instead of retrying it behind a later write.
	Ordered bool
	// PoolSize is the number of connections, up to 64. Calls on one key share one. Default: 1.
	PoolSize int
	// PendingMax bounds the unfinished calls per connection. Default: 100,000.
	PendingMax int
	// OnEvent is a hook for logs and metrics. It gets one event at a time, and must not block or
	// call the client.
	OnEvent func(Event)
	// DB is the database of all calls, from 0 to 15.
	DB int
	// TLS turns TLS on, also if it is empty. Default: on if APEX_TLS or a variable of [TLS] is set.
	TLS *TLS
	// DisableTLS keeps TLS off, whatever the environment says.
	DisableTLS bool
	// User needs a password. Default: APEX_USER, or "default".
	User string
	// Password is the user's. Default: the content of PasswordFile, or APEX_PASSWORD.
	Password Secret
	// PasswordFile is read for each new connection, without a BOM and final line ends.
	// Default: APEX_PASSWORD_FILE.
	PasswordFile string
	// IgnoreEnvironment ignores the APEX_ variables.
	IgnoreEnvironment bool
}

// EventKind says what an [Event] reports, and which of its fields are set.
type EventKind string

// The kinds of events.
const (
	EventConnect    EventKind = "connect"    // Address
	EventDisconnect EventKind = "disconnect" // Address, Reason
	EventRedirect   EventKind = "redirect"   // Address
	EventRetry      EventKind = "retry"      // Code, Pause
	EventSession    EventKind = "session"    // Session
	EventCall       EventKind = "call"       // Operation, Duration, Attempts, and Code if it failed
)

// Event is what [Options.OnEvent] gets.
type Event struct {
	Kind      EventKind
	Address   string
	Reason    string
	Code      string
	Pause     time.Duration
	Session   uint64
	Operation string
	Duration  time.Duration
	Attempts  int
}

func (o Options) withDefaults() (*Options, error) {
	o.Timeout = cmp.Or(o.Timeout, 15*time.Second)
	o.ConnectTimeout = cmp.Or(o.ConnectTimeout, 2*time.Second)
	o.StallTimeout = cmp.Or(o.StallTimeout, 3*time.Second)
	o.BackoffMin = cmp.Or(o.BackoffMin, 10*time.Millisecond)
	o.BackoffMax = cmp.Or(o.BackoffMax, 500*time.Millisecond)
	o.PoolSize = cmp.Or(o.PoolSize, 1)
	o.PendingMax = cmp.Or(o.PendingMax, 100_000)
	switch {
	case min(o.Timeout, o.ConnectTimeout, o.StallTimeout, o.BackoffMin) < 0:
		return nil, badArgument("durations must not be negative")
	case o.BackoffMin > o.BackoffMax:
		return nil, badArgument("BackoffMin must not exceed BackoffMax")
	case o.Attempts < 0 || o.PendingMax < 0:
		return nil, badArgument("Attempts and PendingMax must not be negative")
	case o.DB < 0 || o.DB > databaseMax:
		return nil, badArgument("DB must be from 0 to 15, not %d", o.DB)
	case o.PoolSize < 1 || o.PoolSize > 64:
		return nil, badArgument("PoolSize must be from 1 to 64, not %d", o.PoolSize)
	}
	if hook := o.OnEvent; hook != nil {
		var mutex sync.Mutex
		o.OnEvent = func(event Event) {
			mutex.Lock()
			defer mutex.Unlock()
			defer func() { _ = recover() }() // A broken hook must not break calls.
			hook(event)
		}
	}
	return &o, o.readEnvironment()
}

func isAddress(address string) bool {
	host, port, err := net.SplitHostPort(address)
	if err != nil || host == "" || strings.ContainsAny(host, "/ ") {
		return false
	}
	number, err := strconv.ParseUint(port, 10, 16)
	return err == nil && number > 0
}
