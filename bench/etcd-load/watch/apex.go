package main

import (
	"fmt"
	"net"
	"strconv"
)

type apex struct{ leader, follower string }

// Like etcd's client, the reader copies every event's key and value out of its buffer.
type change struct {
	revision   int
	key, value []byte
}

type connection struct {
	net.Conn
	buffer []byte
	// unread is the part of buffer that is received and not yet parsed.
	unread []byte
}

func dialApex(address string) *connection {
	socket, err := net.Dial("tcp", address)
	check(err)
	return &connection{Conn: socket, buffer: make([]byte, 64*1024)}
}

func (c *connection) send(words ...string) {
	request := fmt.Appendf(nil, "*%d\r\n", len(words))
	for _, word := range words {
		request = fmt.Appendf(request, "$%d\r\n%s\r\n", len(word), word)
	}
	_, err := c.Write(request)
	check(err)
}

func (c *connection) receive() {
	kept := copy(c.buffer, c.unread)
	count, err := c.Read(c.buffer[kept:])
	check(err)
	c.unread = c.buffer[:kept+count]
}

// head reads the first line of a RESP value, and returns its kind and its number, if it has one.
func (c *connection) head() (kind byte, number int) {
	for ; ; c.receive() {
		line := c.unread
		number = 0
		for at := 1; at+1 < len(line); at++ {
			if line[at] != '\r' {
				number = 10*number + int(line[at]-'0')
				continue
			}
			if line[0] == '-' {
				check(fmt.Errorf("%s", line[1:at]))
			}
			c.unread = line[at+2:]
			return line[0], number
		}
	}
}

func (c *connection) body(length int) []byte {
	for len(c.unread) < length+2 {
		c.receive()
	}
	text := c.unread[:length]
	c.unread = c.unread[length+2:]
	return text
}

// text reads a string or a null. The result is valid until the next read.
func (c *connection) text() []byte {
	if kind, length := c.head(); kind == '$' {
		return c.body(length)
	}
	return nil
}

// skip passes over whole values.
func (c *connection) skip(values int) {
	for ; values > 0; values-- {
		switch kind, number := c.head(); kind {
		case '$':
			c.body(number)
		case '*':
			values += number
		case '%':
			values += 2 * number
		}
	}
}

func (c *connection) changes() []change {
	_, count := c.head()
	changes := make([]change, count)
	var kept []byte
	keep := func(text []byte) []byte {
		if cap(kept)-len(kept) < len(text) {
			kept = make([]byte, 0, count*len(text)*4)
		}
		kept = append(kept, text...)
		return kept[len(kept)-len(text):]
	}
	for at := range changes {
		c.head()
		c.text()
		_, changes[at].revision = c.head()
		changes[at].key = keep(c.text())
		c.text()
		changes[at].value = keep(c.text())
	}
	return changes
}

func (a apex) writer() func(key, value string) {
	c := dialApex(a.leader)
	return func(key, value string) {
		c.send("SET", key, value)
		c.skip(1)
	}
}

func (a apex) watch(count int, event func(value []byte)) {
	c := dialApex(a.follower)
	c.send("HELLO", "3")
	c.skip(1)
	for id := range count {
		c.send("CHANGES", "WATCH", strconv.Itoa(id), "PREFIX", prefix)
	}
	started := make(chan struct{})
	go func() {
		for {
			kind, length := c.head()
			if kind != '>' {
				continue
			}
			c.skip(2)
			switch string(c.text()) {
			case "start":
				c.skip(1)
				started <- struct{}{}
			case "events":
				c.skip(2)
				for _, each := range c.changes() {
					event(each.value)
				}
			case "end":
				check(fmt.Errorf("the watch has ended with %s", c.text()))
			default:
				c.skip(length - 3)
			}
		}
	}()
	for range count {
		<-started
	}
}
