asyncapi: 2.6.0
info: {title: T, version: "1"}
servers: {s: {url: "mqtt://a:1", protocol: mqtt}}
channels: {"a/{b}": {publish: {message: {oneOf: [{$ref: "a#/m"}]}}}, "a/{c}": {subscribe: {}}}
---
m: {payload: {type: string}}
