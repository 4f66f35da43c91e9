/** Reads AsyncAPI 2 and 3 into one outline. Only references within the document are followed. */

import { getIn, isObject, type Json, type JsonObject, listAt, textAt } from "@/editor/json";

const REFERENCES_MAX = 20;

export interface Operation {
  id: string;
  /** What a client of the API does. Documents describe the other side. */
  action: "Publish" | "Subscribe";
  address: string;
  summary: string;
  description: string;
  parameters: [string, JsonObject][];
  messages: JsonObject[];
}

/** Follows `$ref`. One that leads nowhere is returned as it is. */
export function resolve(document: JsonObject, value: Json | undefined): JsonObject {
  let current = isObject(value) ? value : {};
  for (let count = 0; count < REFERENCES_MAX && textAt(current, "$ref").startsWith("#/"); count++) {
    const steps = textAt(current, "$ref").split("/").slice(1);
    const target = getIn(document, steps.map(unescapeStep));
    if (!isObject(target)) break;
    current = target;
  }
  return current;
}

function unescapeStep(step: string): string {
  const decoded = step.replace(/%([2-7][0-9a-f])/gi, (_, hex) => String.fromCharCode(Number.parseInt(hex, 16)));
  return decoded.replaceAll("~1", "/").replaceAll("~0", "~");
}

/** Returns the fields of an object, with their values resolved. */
export function entriesOf(document: JsonObject, value: Json | undefined): [string, JsonObject][] {
  return Object.entries(isObject(value) ? value : {}).map(([name, item]) => [name, resolve(document, item)]);
}

export function operationsOf(document: JsonObject): Operation[] {
  const describe = (operation: JsonObject, channel: JsonObject) => ({
    summary: textAt(operation, "summary") || textAt(operation, "title"),
    description: textAt(operation, "description") || textAt(channel, "description"),
    parameters: entriesOf(document, channel.parameters),
  });
  const resolveAll = (items: Json[]) => items.map((item) => resolve(document, item));
  if (textAt(document, "asyncapi").startsWith("2")) {
    return entriesOf(document, document.channels).flatMap(([address, channel]) =>
      (["Subscribe", "Publish"] as const).flatMap((action) => {
        const operation = channel[action.toLowerCase()];
        if (!isObject(operation)) return [];
        const message = resolve(document, operation.message);
        const messages = message.oneOf ? resolveAll(listAt(message, "oneOf")) : operation.message ? [message] : [];
        return [{ id: `${action} ${address}`, action, address, messages, ...describe(operation, channel) }];
      }),
    );
  }
  return entriesOf(document, document.operations).map(([id, operation]) => {
    const channel = resolve(document, operation.channel);
    const messages = operation.messages
      ? resolveAll(listAt(operation, "messages"))
      : entriesOf(document, channel.messages).map(([name, message]) => ({ name, ...message }));
    const action = operation.action === "send" ? "Subscribe" : "Publish";
    return { id, action, address: textAt(channel, "address") || id, messages, ...describe(operation, channel) };
  });
}
