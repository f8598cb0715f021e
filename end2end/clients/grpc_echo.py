"""A gRPC server and its client, for one method that answers each message of a stream as it arrives.

`serve HOST PORT` runs the server. `ask ADDRESS NAME ROOT` calls it over TLS, and prints the answers and the status.
"""

import queue
import sys
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import grpc


def shout(messages: Iterator[bytes], context: grpc.ServicerContext) -> Iterator[bytes]:
    for message in messages:
        yield message.upper()
    # The status travels in the trailers, which HTTP/1.1 would lose.
    context.abort(grpc.StatusCode.OUT_OF_RANGE, "no more")


def serve(host: str, port: str) -> None:
    methods = {"Shout": grpc.stream_stream_rpc_method_handler(shout)}
    server = grpc.server(ThreadPoolExecutor(4), [grpc.method_handlers_generic_handler("test.Echo", methods)])
    server.add_insecure_port(f"{host}:{port}")
    server.start()
    server.wait_for_termination()


def ask(address: str, name: str, root: str) -> None:
    options = [("grpc.ssl_target_name_override", name), ("grpc.enable_http_proxy", 0)]
    channel = grpc.secure_channel(address, grpc.ssl_channel_credentials(Path(root).read_bytes()), options)
    outbox: queue.Queue[bytes | None] = queue.Queue()
    answers = channel.stream_stream("/test.Echo/Shout")(iter(outbox.get, None), timeout=10)
    try:
        for message in (b"one", b"two", None):
            outbox.put(message)
            print(next(answers).decode())
    except grpc.RpcError as error:
        print(error.code().name, error.details())
    finally:
        outbox.put(None)


if sys.argv[1] == "serve":
    serve(*sys.argv[2:])
else:
    ask(*sys.argv[2:])
