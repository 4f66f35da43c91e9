import { expect, test } from "vitest";
import { operationsOf, resolve } from "./outline";

const components = { messages: { "a/b": { name: "Placed" } } };
const message = { $ref: "#/components/messages/a~1b" };

test("both versions give what the client does", () => {
  const expected = [{ action: "Subscribe", address: "orders", messages: [{ name: "Placed" }] }];
  const two = { asyncapi: "2.6.0", components, channels: { orders: { subscribe: { message: { oneOf: [message] } } } } };
  const three = {
    asyncapi: "3.0.0",
    components,
    channels: { main: { address: "orders", messages: { placed: message } } },
    operations: { announce: { action: "send", channel: { $ref: "#/channels/main" } } },
  };
  expect(operationsOf(two)).toMatchObject(expected);
  expect(operationsOf(three)).toMatchObject(expected);
});

test("circular, remote and broken references stay as they are", () => {
  for (const $ref of ["#/loop", "https://files.example/a", "#/%"])
    expect(resolve({ loop: { $ref: "#/loop" } }, { $ref })).toEqual({ $ref });
});
