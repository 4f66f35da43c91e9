asyncapi: 3.0.0
info: {title: T, version: 1}
servers: {s: {host: "{h}:1", protocol: amqp, variables: {h: {default: a}}}}
channels:
  c: {address: "a.{b}", bindings: {amqp: {exchange: {name: e}}}, messages: {m: {payload: {$ref: a}}}}
  d: {address: "d/e"}
operations:
  o: {action: receive, channel: {$ref: "#/channels/c"}, reply: {channel: {$ref: "#/channels/d"}}}
---
properties: {n: {$ref: "#"}}
