package main

import (
	"bufio"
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
	reader *bufio.Reader
}

func dialApex(address string) connection {
	socket, err := net.Dial("tcp", address)
	check(err)
	return connection{socket, bufio.NewReaderSize(socket, 64*1024)}
}

func (c connection) send(words ...string) {
	request := fmt.Appendf(nil, "*%d\r\n", len(words))
	for _, word := range words {
		request = fmt.Appendf(request, "$%d\r\n%s\r\n", len(word), word)
	}
	_, err := c.Write(request)
	check(err)
}

// head reads the first line of a RESP value, and returns its kind and its number, if it has one.
func (c connection) head() (kind byte, number int) {
	line, err := c.reader.ReadSlice('\n')
	check(err)
	if line[0] == '-' {
		check(fmt.Errorf("%s", line[1:]))
	}
	if line[0] != '+' {
		for _, digit := range line[1 : len(line)-2] {
			number = 10*number + int(digit-'0')
		}
	}
	return line[0], number
}

// text reads a string or a null. The result is valid until the next read.
func (c connection) text() []byte {
	kind, length := c.head()
	if kind != '$' {
		return nil
	}
	text, err := c.reader.Peek(length + 2)
	check(err)
	_, err = c.reader.Discard(length + 2)
	check(err)
	return text[:length]
}

// skip passes over whole values.
func (c connection) skip(values int) {
	for ; values > 0; values-- {
		switch kind, number := c.head(); kind {
		case '$':
			_, err := c.reader.Discard(number + 2)
			check(err)
		case '*':
			values += number
		case '%':
			values += 2 * number
		}
	}
}

func (c connection) changes() []change {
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
