// Usage: go run . [HOST:PORT,...]
package main

import (
	"context"
	"fmt"
	"log"
	"os"

	"apexkv"
)

func main() {
	addresses := "127.0.0.1:7001"
	if len(os.Args) > 1 {
		addresses = os.Args[1]
	}
	if err := run(context.Background(), addresses); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, addresses string) error {
	client, err := apexkv.New(addresses)
	if err != nil {
		return err
	}
	defer client.Close()

	if err := client.Put("greeting", "hello"); err != nil {
		return err
	}
	greeting, err := client.Get("greeting")
	if err != nil {
		return err
	}
	fmt.Println(greeting)

	// Applied exactly once, even if the leader fails during the call.
	visits, err := client.Increment(ctx, "visits", 1)
	if err != nil {
		return err
	}
	fmt.Println("visits:", visits)

	// A lock that renews itself, and a write that takes effect only while we hold it.
	lock, err := client.Lock(ctx, "lock", apexkv.LeaseOptions{})
	if err != nil {
		return err
	}
	defer lock.Release()
	if err := lock.Put(ctx, "report", "ready"); err != nil {
		return err
	}
	fmt.Println("written with the token", lock.Token())
	return nil
}
