// asynq with its default settings. test/system/queues/workers.ts describes how it is run.
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"os"

	"github.com/hibiken/asynq"
)

func note(_ context.Context, task *asynq.Task) error {
	fmt.Printf("ran %s\n", task.Payload())
	return nil
}

func main() {
	redis, err := asynq.ParseRedisURI(os.Getenv("REDIS_URL"))
	if err != nil {
		log.Fatal(err)
	}
	if len(os.Args) > 1 {
		log.Fatal(asynq.NewServer(redis, asynq.Config{}).Run(asynq.HandlerFunc(note)))
	}
	client := asynq.NewClient(redis)
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		if _, err := client.Enqueue(asynq.NewTask("note", []byte(lines.Text()))); err != nil {
			fmt.Printf("refused %q\n", err)
		} else {
			fmt.Println("added")
		}
	}
}
