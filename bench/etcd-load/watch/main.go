// Watches one prefix at a follower while writing to it at the leader, in etcd or in APEX-KV.
//
// A value is the time at which its write was sent. The only line of output is one JSON object.
package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"sort"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const prefix = "watched/"

type store interface {
	// writer returns a function that puts one key, on a connection of its own.
	writer() func(key, value string)
	// watch starts count watchers on one connection, and returns once they run.
	watch(count int, event func(value []byte))
}

func check(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func main() {
	system := flag.String("system", "etcd", "etcd or apex")
	endpoints := flag.String("endpoints", "", "with commas; for apex the leader first")
	watchers := flag.Int("watchers", 1, "watchers of the prefix")
	connections := flag.Int("connections", 1, "connections that they share")
	writers := flag.Int("writers", 1, "writers with one request each")
	writes := flag.Int("writes", 1000, "writes in all")
	pause := flag.Duration("pause", 0, "a writer's pause between two writes")
	flag.Parse()

	var target store
	if addresses := strings.Split(*endpoints, ","); *system == "etcd" {
		target = newEtcd(addresses)
	} else {
		target = apex{leader: addresses[0], follower: addresses[1]}
	}
	epoch := time.Now()
	perConnection := *watchers / *connections
	total := int64(perConnection * *connections * *writes)
	var received atomic.Int64
	var micros []int64
	done := make(chan struct{})
	event := func(value []byte) {
		if *watchers == 1 {
			sent, err := strconv.ParseInt(string(value), 10, 64)
			check(err)
			micros = append(micros, time.Since(epoch).Microseconds()-sent)
		}
		if received.Add(1) == total {
			close(done)
		}
	}
	for range *connections {
		target.watch(perConnection, event)
	}
	puts := make([]func(key, value string), *writers)
	for at := range puts {
		puts[at] = target.writer()
	}

	began := time.Now()
	var next atomic.Int64
	var writing sync.WaitGroup
	for _, put := range puts {
		writing.Add(1)
		go func() {
			defer writing.Done()
			for n := next.Add(1); n <= int64(*writes); n = next.Add(1) {
				key := fmt.Sprintf("%s%06d", prefix, n%1000)
				put(key, fmt.Sprintf("%032d", time.Since(epoch).Microseconds()))
				time.Sleep(*pause)
			}
		}()
	}
	select {
	case <-done:
	case <-time.After(10 * time.Minute):
		check(fmt.Errorf("only %d of %d events have arrived", received.Load(), total))
	}
	finding := map[string]float64{"eventsPerSecond": float64(total) / time.Since(began).Seconds()}
	writing.Wait()
	if len(micros) > 0 {
		sort.Slice(micros, func(a, b int) bool { return micros[a] < micros[b] })
		finding["p50us"] = float64(micros[len(micros)/2])
		finding["p99us"] = float64(micros[len(micros)*99/100])
	}
	check(json.NewEncoder(os.Stdout).Encode(finding))
}
