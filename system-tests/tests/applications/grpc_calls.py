"""Usage: grpc_calls.py serve|call PORT. A gRPC service with all four kinds of call, and its client."""

import queue
import sys
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

import grpc

DEADLINE_SECONDS = 60
WORDS = [b"one", b"two", b"three"]


def slow(request: bytes, _context: grpc.ServicerContext) -> bytes:
    time.sleep(15)
    return request.upper()


def split(request: bytes, context: grpc.ServicerContext) -> Iterator[bytes]:
    if not request:
        context.abort(grpc.StatusCode.INVALID_ARGUMENT, "no words")
    yield from request.split()


def join(requests: Iterator[bytes], _context: grpc.ServicerContext) -> bytes:
    return b" ".join(requests)


def chat(requests: Iterator[bytes], _context: grpc.ServicerContext) -> Iterator[bytes]:
    return (request.upper() for request in requests)


def serve(port: str) -> None:
    methods = {
        "Slow": grpc.unary_unary_rpc_method_handler(slow),
        "Split": grpc.unary_stream_rpc_method_handler(split),
        "Join": grpc.stream_unary_rpc_method_handler(join),
        "Chat": grpc.stream_stream_rpc_method_handler(chat),
    }
    server = grpc.server(ThreadPoolExecutor(), [grpc.method_handlers_generic_handler("Words", methods)])
    server.add_insecure_port(f"127.0.0.1:{port}")
    server.start()
    server.wait_for_termination()


def call(port: str) -> None:
    channel = grpc.insecure_channel(f"localhost:{port}")
    text = b" ".join(WORDS)
    assert channel.unary_unary("/Words/Slow")(text, DEADLINE_SECONDS) == text.upper()
    assert list(channel.unary_stream("/Words/Split")(text, DEADLINE_SECONDS)) == WORDS
    assert channel.stream_unary("/Words/Join")(iter(WORDS), DEADLINE_SECONDS) == text

    # Each message waits for the previous response, so a buffer in either direction would stall the call.
    outbox: queue.Queue[bytes | None] = queue.Queue()
    responses = channel.stream_stream("/Words/Chat")(iter(outbox.get, None), DEADLINE_SECONDS)
    for word in WORDS:
        outbox.put(word)
        assert next(responses) == word.upper()
    outbox.put(None)
    assert list(responses) == []

    failed = channel.unary_stream("/Words/Split")(b"", DEADLINE_SECONDS)
    assert (failed.code(), failed.details()) == (grpc.StatusCode.INVALID_ARGUMENT, "no words")


if __name__ == "__main__":
    {"serve": serve, "call": call}[sys.argv[1]](sys.argv[2])
