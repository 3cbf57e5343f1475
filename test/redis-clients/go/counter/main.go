// counter PORT PREFIX sends pipelines of GET and INCR with go-redis' default retries, until it is
// stopped. It ends with an error if a counter skips a number. It prints as a writer does.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/redis/go-redis/v9"
)

const counters = 16

func count(client *redis.Client, key string) {
	ctx := context.Background()
	for highest := int64(1); ; highest++ {
		pipeline := client.Pipeline()
		read, counted := pipeline.Get(ctx, "present"), pipeline.Incr(ctx, key)
		if _, err := pipeline.Exec(ctx); err != nil {
			fmt.Println("error", read.Err(), counted.Err())
		} else {
			fmt.Println("ack", counted.Val())
		}
		if counted.Val() > highest {
			log.Fatalf("%s is %d after %d pipelines", key, counted.Val(), highest)
		}
	}
}

func main() {
	// A timeout makes go-redis send again, also to Redis. A slow machine must not cause one.
	client := redis.NewClient(&redis.Options{Addr: "127.0.0.1:" + os.Args[1], ReadTimeout: 2 * time.Minute})
	if err := client.Set(context.Background(), "present", "yes", 0).Err(); err != nil {
		log.Fatal(err)
	}
	for n := 0; n < counters; n++ {
		go count(client, fmt.Sprintf("%s:%d", os.Args[2], n))
	}
	select {}
}
