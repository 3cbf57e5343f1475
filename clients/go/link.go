package apexkv

import (
	"bufio"
	"context"
	"net"
	"slices"
	"sync"
	"time"
)

const chunkBytes = 256 << 10

// link connects a lane to sockets and a timer. Each socket has a reading and a writing goroutine.
type link struct {
	mutex    sync.Mutex
	lane     *lane
	dialer   dialer
	socket   *socket
	timer    *time.Timer
	timerAt  time.Time
	closed   chan struct{}
	isClosed bool
}

type socket struct {
	link     *link
	conn     *connection
	tcp      net.Conn
	writable chan struct{}
	cancel   context.CancelFunc
	replies  []reply // Read, but not yet given to the lane.
}

func newLink(l *lane) *link {
	k := &link{lane: l, closed: make(chan struct{})}
	k.dialer.timeout, k.dialer.lookup = l.options.ConnectTimeout, net.DefaultResolver.LookupHost
	k.timer = time.AfterFunc(Forever, func() {
		k.update(func(time.Time) { k.timerAt = time.Time{} })
	})
	k.timer.Stop()
	return k
}

// submit sends nothing if the batch's context has already ended.
func (k *link) submit(b *batch, ended error) {
	k.update(func(now time.Time) {
		for _, c := range b.calls {
			if k.lane.submit(c, now); ended != nil {
				k.lane.abandon(c, ended, now)
			}
		}
	})
}

func (k *link) abandon(b *batch, cause error) {
	k.update(func(now time.Time) {
		for _, c := range b.calls {
			k.lane.abandon(c, cause, now)
		}
	})
}

// update changes the lane, and then does what the lane asks for.
func (k *link) update(change func(now time.Time)) {
	k.mutex.Lock()
	defer k.mutex.Unlock()
	now := time.Now()
	change(now)
	k.lane.step(now)
	conn := k.lane.conn
	if k.socket != nil && k.socket.conn != conn {
		k.socket.cancel()
		k.socket = nil
	}
	if conn != nil && k.socket == nil {
		ctx, cancel := context.WithCancel(context.Background())
		k.socket = &socket{link: k, conn: conn, writable: make(chan struct{}, 1), cancel: cancel}
		go k.socket.run(ctx)
	}
	if conn != nil && len(conn.output) > 0 {
		select {
		case k.socket.writable <- struct{}{}:
		default:
		}
	}
	// A timer that fires early is harmless, so it moves only to an earlier time.
	if at := k.lane.wakeAt(); !at.IsZero() && (k.timerAt.IsZero() || at.Before(k.timerAt)) {
		k.timerAt = at
		k.timer.Reset(at.Sub(now))
	}
	if k.lane.closed() && !k.isClosed {
		k.isClosed = true
		k.timer.Stop()
		close(k.closed)
	}
}

// update is the link's, unless the lane has dropped this connection.
func (s *socket) update(change func(now time.Time)) {
	s.link.update(func(now time.Time) {
		if s.link.lane.conn == s.conn {
			change(now)
		}
	})
}

func (s *socket) run(ctx context.Context) {
	tcp, login, err := s.link.dialer.open(ctx, s.conn.address, s.link.lane.options)
	if s.tcp = tcp; err == nil {
		s.update(func(time.Time) { s.conn.login, s.conn.shaking = login, false })
		go s.write(ctx)
		err = s.read()
	}
	s.update(func(now time.Time) {
		if cause := causeOf(err); cause.Code == "UNAVAILABLE" || s.conn.welcomed {
			s.link.lane.lost(cause.Message, now)
		} else {
			s.link.lane.notOpened(cause.Code+": "+cause.Message, cause, 0, now)
		}
	})
}

func (s *socket) read() error {
	var head [16]byte
	buffered := bufio.NewReaderSize(s, 64<<10)
	for {
		r, err := readReply(buffered, &head)
		if err != nil {
			s.deliver()
			return err
		}
		s.replies = append(s.replies, r)
	}
}

// Read delivers the replies so far before it blocks, so one system call's replies share one lock.
func (s *socket) Read(into []byte) (int, error) {
	s.deliver()
	return s.tcp.Read(into)
}

func (s *socket) deliver() {
	s.update(func(now time.Time) {
		s.heard(now)
		for i := 0; i < len(s.replies) && s.link.lane.conn == s.conn; i++ {
			s.link.lane.receive(&s.replies[i], now)
		}
	})
	clear(s.replies)
	s.replies = s.replies[:0]
}

func (s *socket) heard(now time.Time) {
	if s.conn.welcomed {
		s.conn.heardAt = now
	}
}

func (s *socket) write(ctx context.Context) {
	var output []byte
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.writable:
		}
		s.link.mutex.Lock()
		output, s.conn.output = s.conn.output, output[:0]
		s.link.mutex.Unlock()
		for chunk := range slices.Chunk(output, chunkBytes) {
			if _, err := s.tcp.Write(chunk); err != nil {
				return // The reader gets the error too, after the replies that came before it.
			}
			if len(chunk) == chunkBytes {
				s.update(s.heard) // A large upload makes progress.
			}
		}
		if cap(output) > chunkBytes {
			output = nil
		}
	}
}
