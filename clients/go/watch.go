package apexkv

// Watches (docs/internals/protocol/watch.md). Each connection goes on from the last cursor.

import (
	"context"
	"errors"
	"regexp"
	"slices"
	"strconv"
	"sync"
	"time"
)

const (
	watchID       = "w"
	eventLeaves   = 5
	progressSlack = 2 * time.Second
	// A node that has just started has a short history, so one refusal of the cursor decides nothing.
	refusalsMax = 3
)

var (
	cursorPattern = regexp.MustCompile(`^([0-9a-f]{8}:)?\d{1,16}(,\d{1,16})*$`)
	errBadPush    = errors.New("the node sent a push that cannot be read")
)

// WatchOptions are the settings of a watch.
type WatchOptions struct {
	Prefix   bool   // Watch all keys that start with the name.
	After    string // A cursor, or a revision in decimal. Default: now.
	NoValues bool
}

// ChangeKind says what happened to a key.
type ChangeKind string

// The kinds of changes.
const (
	ChangePut    ChangeKind = "put" // It may have changed only the expiry.
	ChangeDelete ChangeKind = "delete"
	ChangeExpire ChangeKind = "expire"
	ChangeFlush  ChangeKind = "flush" // The key is empty, and all keys are gone.
)

// Change is a change of one key. Those of one transaction share a revision.
// Only a put has a type. A value above 4 KiB is nil: read the key.
type Change struct {
	Kind ChangeKind
	Item
}

// Update has whole transactions, in order. It is empty about once a second, to report progress.
type Update struct {
	Changes []Change
	Cursor  string    // Pass it as [WatchOptions.After] to go on behind these changes.
	asOf    time.Time // Only for a mirror: it follows every write that was acknowledged before this.
}

// Watch has a connection of its own, and resumes at another node by itself.
type Watch struct {
	stream *stream
	feed   *watchFeed
}

// Watch returns a watch that gets every change of a key or a prefix.
// The context bounds only this call. Closing the client does not close the watch.
func (c *Client) Watch(ctx context.Context, name string, options WatchOptions) (*Watch, error) {
	if err := (&Command{key: name}).validate(); err != nil {
		return nil, err
	} else if options.After != "" && !cursorPattern.MatchString(options.After) {
		return nil, badArgument("%q is not a cursor", options.After)
	}
	feed := &watchFeed{database: c.database, words: []string{"CHANGES", "WATCH", watchID, "KEY", name}, cursor: options.After}
	if options.Prefix {
		feed.words[3] = "PREFIX"
	}
	if options.NoValues {
		feed.words = append(feed.words, "NOVALUES")
	}
	stream, err := c.listen(ctx, feed)
	if err != nil {
		return nil, err
	}
	return &Watch{stream, feed}, nil
}

// Receive returns the next update, or the context's error. It returns [ErrGap] if the history had
// lost the cursor, and the watch has started over.
//
// It returns an [*Error] if no node takes the watch again within [Options.Timeout], and then tries
// again. The code is CLOSED after [Watch.Close].
func (w *Watch) Receive(ctx context.Context) (Update, error) {
	it := w.stream.receive(ctx)
	return it.update, it.err
}

// Close ends the watch. It always returns nil.
func (w *Watch) Close() error {
	w.stream.cancel()
	return nil
}

type watchFeed struct {
	database byte
	words    []string
	cursor   string   // Empty: from now.
	held     []Change // They wait for a cursor.
	refusals int
	missed   string

	mutex   sync.Mutex
	live    *subscriber
	askedAt time.Time // When the unanswered SYNC was sent.
}

func (f *watchFeed) noun() string { return "watch" }
func (f *watchFeed) lost(string)  { f.use(nil) }

func (f *watchFeed) gap() (reason string) {
	reason, f.missed = f.missed, ""
	return reason
}

// use forgets the unanswered SYNC, and returns its time.
func (f *watchFeed) use(live *subscriber) (askedAt time.Time) {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	f.live, askedAt, f.askedAt = live, f.askedAt, time.Time{}
	return askedAt
}

// sync asks for an update with asOf, unless one is on its way. Any goroutine may call it.
func (f *watchFeed) sync() {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	if f.live != nil && f.askedAt.IsZero() {
		f.askedAt = time.Now()
		f.live.send("CHANGES", "SYNC", watchID)
	}
}

func (f *watchFeed) confirm(s *subscriber) error {
	s.silence = min(s.silence, Forever-progressSlack) + progressSlack
	if f.database != 0 {
		s.send("SELECT", strconv.Itoa(int(f.database)))
	}
	if f.cursor == "" {
		s.send(f.words...)
	} else {
		s.send(slices.Concat(f.words, []string{"AFTER", f.cursor})...)
	}
	for {
		switch it, err := s.next(); {
		case err != nil:
			return err
		case it.kind != '>':
		case pushKind(it) == "start":
			f.cursor, f.held, f.refusals = it.leaves[3], nil, 0
			f.use(s)
			return nil
		default:
			return f.ended(it)
		}
	}
}

func (f *watchFeed) pushed(push value, deliver func(item)) error {
	var update Update
	switch kind := pushKind(push); {
	case kind == "events" && len(push.leaves)%eventLeaves == 0: // The head has five leaves too.
		for at := eventLeaves; at < len(push.leaves); at += eventLeaves {
			event := push.leaves[at:]
			revision, err := strconv.ParseUint(event[1], 10, 64)
			if err != nil {
				return errBadPush
			}
			change := Change{ChangeKind(event[0]), Item{Key: event[2], Revision: revision, Type: event[3]}}
			if !push.isNull(at + 4) {
				change.Value = []byte(event[4])
			}
			f.held = append(f.held, change)
		}
		if update.Cursor = push.leaves[4]; update.Cursor == "" {
			return nil
		}
		update.Changes, f.held = f.held, nil
	case kind == "progress":
		update.Cursor = push.leaves[3]
	case kind == "synced":
		update.Cursor, update.asOf = push.leaves[3], f.use(f.live)
	default:
		return f.ended(push)
	}
	f.cursor = update.Cursor
	deliver(item{update: update})
	return nil
}

func (f *watchFeed) ended(push value) error {
	if pushKind(push) != "end" || len(push.leaves) < 5 {
		return errBadPush
	}
	code, message := push.leaves[3], push.leaves[4]
	switch code {
	case "FORBIDDEN", "FEATURE_LEVEL_TOO_LOW", "WATCH_DISABLED":
		return notApplied(code, message)
	case "COMPACTED", "BAD_CURSOR":
		if f.refusals++; f.refusals >= refusalsMax {
			f.cursor, f.missed = "", code+" "+message
		}
	}
	return notApplied("UNAVAILABLE", code+" "+message)
}

// pushKind is empty unless the push is of a watch, and has a word after its kind.
func pushKind(push value) string {
	if len(push.leaves) < 4 || push.leaves[0] != "watch" || push.leaves[3] == "" {
		return ""
	}
	return push.leaves[2]
}
