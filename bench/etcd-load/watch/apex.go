package main

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"strconv"
)

type apex struct{ leader, follower string }

// A RESP value. Like etcd's client, the reader builds every event with its own key and value.
type reply struct {
	text  []byte
	items []reply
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

func (c connection) read() reply {
	line, err := c.reader.ReadSlice('\n')
	check(err)
	kind, rest := line[0], line[1:len(line)-2]
	switch kind {
	case '-':
		check(fmt.Errorf("%s", rest))
	case '+', '_':
		return reply{}
	}
	number, err := strconv.Atoi(string(rest))
	check(err)
	switch kind {
	case ':':
		return reply{}
	case '$':
		text := make([]byte, number+2)
		_, err := io.ReadFull(c.reader, text)
		check(err)
		return reply{text: text[:number]}
	case '%':
		number *= 2
	}
	items := make([]reply, number)
	for at := range items {
		items[at] = c.read()
	}
	return reply{items: items}
}

func (a apex) writer() func(key, value string) {
	c := dialApex(a.leader)
	return func(key, value string) {
		c.send("SET", key, value)
		c.read()
	}
}

func (a apex) watch(count int, event func(value []byte)) {
	c := dialApex(a.follower)
	c.send("HELLO", "3")
	c.read()
	for id := range count {
		c.send("CHANGES", "WATCH", strconv.Itoa(id), "PREFIX", prefix)
	}
	started := make(chan struct{})
	go func() {
		for {
			push := c.read().items
			if len(push) == 0 {
				continue
			}
			switch string(push[2].text) {
			case "start":
				started <- struct{}{}
			case "events":
				for _, each := range push[5].items {
					event(each.items[4].text)
				}
			case "end":
				check(fmt.Errorf("%s %s", push[3].text, push[4].text))
			}
		}
	}()
	for range count {
		<-started
	}
}
