// Usage: bench apex|redis HOST:PORT get|put DEPTH SECONDS
//
// It sends DEPTH requests, waits for all of them, and repeats. Both clients use their pipeline call.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"time"

	"apexkv"

	"github.com/redis/go-redis/v9"
)

var (
	ctx   = context.Background()
	value = strings.Repeat("v", 100)
)

type batch func(put bool, keys []string)

func apexBatch(address string) batch {
	client := must(apexkv.New(address))
	return func(put bool, keys []string) {
		commands := make([]apexkv.Command, len(keys))
		for i, key := range keys {
			if commands[i] = apexkv.Get(key); put {
				commands[i] = apexkv.Put(key, value)
			}
		}
		for _, result := range client.Pipeline(ctx, commands...) {
			must(result.OK())
		}
	}
}

func redisBatch(address string) batch {
	client := redis.NewClient(&redis.Options{Addr: address, PoolSize: 1})
	send := func(to redis.Cmdable, put bool, key string) (string, error) {
		if put {
			return to.Set(ctx, key, value, 0).Result()
		}
		return to.Get(ctx, key).Result()
	}
	return func(put bool, keys []string) {
		if len(keys) == 1 {
			must(send(client, put, keys[0]))
			return
		}
		pipeline := client.Pipeline()
		for _, key := range keys {
			must(send(pipeline, put, key))
		}
		must(pipeline.Exec(ctx))
	}
}

func main() {
	if len(os.Args) != 6 {
		log.Fatal("usage: bench apex|redis HOST:PORT get|put DEPTH SECONDS")
	}
	connect := apexBatch
	if os.Args[1] == "redis" {
		connect = redisBatch
	}
	run, depth := connect(os.Args[2]), must(strconv.Atoi(os.Args[4]))
	seconds := must(strconv.ParseFloat(os.Args[5], 64))
	keys := make([]string, 1000+depth)
	for i := range keys {
		keys[i] = "key:" + strconv.Itoa(i%1000)
	}
	run(true, keys[:1000])
	done, start := 0, time.Now()
	for ; time.Since(start).Seconds() < seconds; done += depth {
		run(os.Args[3] == "put", keys[done%1000:][:depth])
	}
	fmt.Printf("{\"opsPerSecond\":%.0f}\n", float64(done)/time.Since(start).Seconds())
}

func must[T any](result T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return result
}
