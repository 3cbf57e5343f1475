package apexkv

// One connection of a subscription or a watch. It speaks RESP3, and never reopens.

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

var (
	errNotResp = errors.New("the server does not speak RESP3")
	errSilent  = errors.New("no reply in time")
	respCodes  = map[string]string{
		"^NOAUTH": "AUTH_REQUIRED", "^WRONGPASS": "AUTH_FAILED", "^NOPERM": "FORBIDDEN",
		`^TLS_REQUIRED`: "TLS_REQUIRED", `^TLS_FAILED`: "TLS_FAILED", "^DENIED": "PROTECTED_MODE",
		"FEATURE_LEVEL_TOO_LOW|^ERR unknown command": "FEATURE_LEVEL_TOO_LOW",
	}
)

// value is a reply or a push.
type value struct {
	kind   byte
	leaves []string // At any depth.
	nulls  []int    // The positions of the leaves that are null, in order.
}

func (v value) isNull(at int) bool {
	_, found := slices.BinarySearch(v.nulls, at)
	return found
}

type subscriber struct {
	conn    net.Conn
	reader  *bufio.Reader
	close   context.CancelFunc
	silence time.Duration         // How long a read waits.
	pings   bool                  // Whether a silent node gets a PING.
	learn   func(leaves []string) // Nil if the client keeps to its addresses.
	askAt   time.Time             // When to ask for the members again. Zero until the node has listed them.
}

// attempt returns when the node has confirmed the feed's commands.
func (s *stream) attempt(ctx context.Context, address string) (*subscriber, error) {
	life, cancel := context.WithCancel(context.Background())
	it := &subscriber{close: cancel, silence: s.options.ConnectTimeout}
	if !s.options.DisableRedirects {
		it.learn = func(leaves []string) {
			s.route.members.learn(address, leaves)
			it.askAt = time.Now().Add(askEvery)
		}
	}
	it.reader = bufio.NewReaderSize(it, 64<<10)
	detach := context.AfterFunc(ctx, it.close)
	late := time.AfterFunc(s.options.ConnectTimeout, cancel)
	conn, login, err := s.dialer.open(life, address, s.options)
	if it.conn = conn; !late.Stop() {
		err = errSilent
	} else if err == nil {
		err = it.start(login, s.feed, s.options.StallTimeout)
	}
	if !detach() {
		err = errSilent
	}
	if err != nil {
		it.close()
	}
	return it, err
}

func (s *subscriber) start(login []string, feed feed, stall time.Duration) error {
	// This finds a node that requires TLS, before it gets a password in plain text.
	s.send("PING")
	if it, err := s.next(); err != nil && (it.kind != '-' || strings.HasPrefix(causeOf(err).Code, "TLS_")) {
		return err
	}
	hello := []string{"HELLO", "3"}
	if login != nil {
		hello = slices.Concat(hello, []string{"AUTH"}, login)
	}
	s.silence = loginStalls * min(stall, Forever/loginStalls)
	s.send(hello...)
	if _, err := s.next(); err != nil {
		return err
	}
	s.silence = stall
	if s.learn != nil {
		s.send(memberList...)
		if it, err := s.next(); it.kind == '*' {
			s.learn(it.leaves)
		} else if err != nil && it.kind != '-' {
			return err
		}
	}
	return feed.confirm(s)
}

// listen returns why the connection ended.
func (s *subscriber) listen(feed feed, deliver func(item)) error {
	for {
		if !s.askAt.IsZero() && !time.Now().Before(s.askAt) {
			s.askAt = time.Time{}
			s.send(memberList...)
		}
		switch it, err := s.next(); {
		case it.kind == '-' && causeOf(err).Code == "FORBIDDEN": // A user who may not PING still gets an answer.
		case err != nil:
			return err
		case it.kind == '*' && s.learn != nil:
			s.learn(it.leaves)
		case it.kind == '>':
			if err := feed.pushed(it, deliver); err != nil {
				return err
			}
		}
	}
}

// send leaves it to the next read to report an error.
func (s *subscriber) send(words ...string) {
	out := fmt.Appendf(nil, "*%d\r\n", len(words))
	for _, word := range words {
		out = fmt.Appendf(out, "$%d\r\n%s\r\n", len(word), word)
	}
	_ = s.conn.SetWriteDeadline(time.Now().Add(s.silence))
	_, _ = s.conn.Write(out)
}

// Read asks a silent node once whether it is alive.
func (s *subscriber) Read(into []byte) (int, error) {
	for pinged := !s.pings; ; pinged = true {
		_ = s.conn.SetReadDeadline(time.Now().Add(s.silence))
		if count, err := s.conn.Read(into); count > 0 || !errors.Is(err, os.ErrDeadlineExceeded) {
			return count, err
		} else if pinged {
			return 0, errSilent
		}
		s.send("PING")
	}
}

// next reads one value. An error reply is an error.
func (s *subscriber) next() (it value, err error) {
	for left, room := 1, replyBytesMax; left > 0; left-- {
		head, err := s.reader.ReadSlice('\n')
		if err != nil {
			return value{}, err
		} else if room -= len(head); len(head) < 3 {
			return value{}, errNotResp
		}
		if it.kind == 0 {
			it.kind = head[0]
		}
		if head[0] == '_' {
			it.nulls = append(it.nulls, len(it.leaves))
		}
		line := string(head[1 : len(head)-2])
		switch count, err := strconv.Atoi(line); {
		case room >= 0 && strings.IndexByte("+-:_,#(", head[0]) >= 0:
			it.leaves = append(it.leaves, line)
		case err != nil || count < 0 || count > room || strings.IndexByte("$=*>~%", head[0]) < 0:
			return value{}, errNotResp
		case head[0] == '$' || head[0] == '=':
			bulk := make([]byte, count+2)
			if _, err := io.ReadFull(s.reader, bulk); err != nil {
				return value{}, err
			}
			it.leaves, room = append(it.leaves, string(bulk[:count])), room-count
		case head[0] == '%':
			left += 2 * count
		default:
			left += count
		}
	}
	if it.kind != '-' {
		return it, nil
	}
	for pattern, code := range respCodes {
		if regexp.MustCompile(pattern).MatchString(it.leaves[0]) {
			return it, notApplied(code, it.leaves[0])
		}
	}
	return it, notApplied("UNAVAILABLE", it.leaves[0])
}
