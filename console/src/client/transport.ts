/** gRPC-Web calls to the node that serves the console. */

import {
  create,
  type DescMessage,
  type DescMethodUnary,
  type MessageInitShape,
  type MessageShape,
} from "@bufbuild/protobuf";
import { Code, ConnectError, type Interceptor } from "@connectrpc/connect";
import { createGrpcWebTransport } from "@connectrpc/connect-web";
import { expireSession, session } from "./session";

const TIMEOUT_MS = 30_000;

const authenticate: Interceptor = (next) => async (request) => {
  const csrfToken = session.get().current?.csrfToken ?? "";
  request.header.set("X-Xsrf-Token", csrfToken);
  try {
    return await next(request);
  } catch (error) {
    // A call from before a new login says nothing about that login.
    const isCurrent = csrfToken === session.get().current?.csrfToken;
    if (isCurrent && ConnectError.from(error).code === Code.Unauthenticated) expireSession();
    throw error;
  }
};

/** For streams: `createClient(Service, transport)`. They have no timeout. */
export const transport = createGrpcWebTransport({ baseUrl: "/", interceptors: [authenticate] });

/** Returns a request in which the fields of `defaults` are set, if it has them and they are empty. */
export function withDefaults<I extends DescMessage>(
  schema: I,
  input: MessageInitShape<I>,
  defaults: Record<string, string>,
): MessageShape<I> {
  const message = create(schema, input);
  const unset = Object.entries(defaults).filter(([field]) => Reflect.get(message, field) === "");
  return { ...message, ...Object.fromEntries(unset) };
}

/** Makes one call in `environment`. */
export async function call<I extends DescMessage, O extends DescMessage>(
  method: DescMethodUnary<I, O>,
  input: MessageInitShape<I>,
  environment: string,
  signal?: AbortSignal,
): Promise<MessageShape<O>> {
  const request = withDefaults(method.input, input, { environment }) as MessageInitShape<I>;
  return (await transport.unary(method, signal, TIMEOUT_MS, undefined, request)).message;
}
