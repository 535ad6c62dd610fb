// Greets the chat of server.py, and prints its messages.
package main

import (
	"encoding/json"
	"fmt"
	"log"

	"github.com/gomodule/redigo/redis"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	publisher := must(redis.DialURL("redis://127.0.0.1:6380"))
	subscriber := must(redis.DialURL("redis://127.0.0.1:6380"))
	must(subscriber.Do("SUBSCRIBE", "socketio"))
	must(publisher.Do("PUBLISH", "socketio", `{"method":"emit","namespace":"/","event":"chat","data":["go: hello"]}`))
	for {
		// A reply has the word "message", the channel and the payload.
		reply := must(redis.ByteSlices(subscriber.Receive()))
		var message struct {
			Event string
			Data  [1]string
		}
		if json.Unmarshal(reply[2], &message) == nil && message.Event == "chat" {
			fmt.Println(message.Data[0])
		}
	}
}
