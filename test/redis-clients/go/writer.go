// writer PORT PREFIX uses go-redis, then writes until it is stopped.
// test/system/redis/programs.ts describes what a writer prints.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"reflect"
	"time"

	"github.com/redis/go-redis/v9"
)

func expect(got, want any) {
	if !reflect.DeepEqual(got, want) {
		log.Panicf("got %v, want %v", got, want)
	}
}

func check(ctx context.Context, client *redis.Client, own string) {
	lock, counter := own+"-lock", own+"-n"
	expect(client.SetNX(ctx, lock, "me", time.Hour).Val(), true)
	expect(client.SetNX(ctx, lock, "you", time.Hour).Val(), false)
	expect(client.MGet(ctx, lock, counter).Val(), []any{"me", nil})
	expect(client.Get(ctx, counter).Err(), redis.Nil)
	expect(client.Command(ctx).Val()["mset"].StepCount, int8(2))
	for _, want := range []error{redis.TxFailedErr, nil} {
		expect(client.Watch(ctx, func(tx *redis.Tx) error {
			if want != nil {
				client.Incr(ctx, counter)
			}
			_, err := tx.TxPipelined(ctx, func(pipe redis.Pipeliner) error {
				return pipe.IncrBy(ctx, counter, 10).Err()
			})
			return err
		}, counter), want)
	}
	expect(client.Get(ctx, counter).Val(), "11")
}

func main() {
	ctx, port, prefix := context.Background(), os.Args[1], os.Args[2]
	client := redis.NewClient(&redis.Options{Addr: "127.0.0.1:" + port, ReadTimeout: 2 * time.Minute})
	check(ctx, client, prefix)
	for number := 0; ; number++ {
		key, value := fmt.Sprintf("%s:%d", prefix, number), fmt.Sprintf("value %d.", number)
		if err := client.Set(ctx, key, value, 0).Err(); err != nil {
			fmt.Println("error", err)
		} else {
			fmt.Println("ack", number)
		}
		time.Sleep(20 * time.Millisecond)
	}
}
