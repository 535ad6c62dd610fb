// Greets the chat of server.py, and prints its messages.
import { createClient } from "redis";

const publisher = createClient({ url: "redis://127.0.0.1:6380" }), subscriber = publisher.duplicate();
await Promise.all([publisher.connect(), subscriber.connect()]);
await subscriber.subscribe("socketio", (json) => {
  const message = JSON.parse(json);
  if (message.event === "chat") console.log(message.data[0]);
});
await publisher.publish("socketio", '{"method":"emit","namespace":"/","event":"chat","data":["node: hello"]}');
