"""A SOAP service for tests. Prints its port, and ends when its standard input is closed."""

import logging
import sys
import threading
from collections.abc import Callable, Iterable
from typing import Any
from wsgiref.simple_server import WSGIRequestHandler, make_server

from spyne import (
    Application,
    Array,
    Boolean,
    ComplexModel,
    Decimal,
    Fault,
    Integer,
    SelfReference,
    ServiceBase,
    Unicode,
    XmlAttribute,
    rpc,
)
from spyne.protocol.soap import Soap11, Soap12
from spyne.server.wsgi import WsgiApplication

NAMESPACE = "urn:shop"


class Item(ComplexModel):
    """A recursive type with an attribute."""

    __namespace__ = NAMESPACE
    sku = XmlAttribute(Unicode)
    name = Unicode(min_occurs=1, nillable=False)
    price = Decimal
    fragile = Boolean
    part = SelfReference.customize(max_occurs="unbounded")


class Shop(ServiceBase):
    """Operations that return what they have received."""

    @rpc(Unicode(min_occurs=1), Integer, _returns=Array(Unicode))
    def find_words(self, word: str, times: int | None) -> list[str]:
        """Repeats a word."""
        return [word] * (times or 1)

    @rpc(Item, _returns=Item)
    def update_item(self, item: Item) -> Item:
        """Doubles the price."""
        if item.price is None:
            code = "Client.NoPrice"
            raise Fault(code, f"{item.name} has no price")
        item.price *= 2
        return item


class QuietHandler(WSGIRequestHandler):
    """Logs no requests."""

    def log_message(self, *_: object) -> None:
        """Drops the message."""


APPLICATIONS = {
    path: WsgiApplication(
        Application([Shop], NAMESPACE, name="Shop", in_protocol=protocol(validator=validator), out_protocol=protocol()),
    )
    for path, protocol, validator in [("/v11", Soap11, "lxml"), ("/v12", Soap12, "soft")]
}


def serve(environ: dict[str, Any], start_response: Callable[..., Any]) -> Iterable[bytes]:
    """Responds to any path but those of the applications without an envelope."""
    if environ["PATH_INFO"] not in APPLICATIONS:
        start_response("404 Not Found", [("Content-Type", "text/plain")])
        return [b"no such service"]
    return APPLICATIONS[environ["PATH_INFO"]](environ, start_response)


logging.disable()
server = make_server("127.0.0.1", 0, serve, handler_class=QuietHandler)
threading.Thread(target=server.serve_forever, daemon=True).start()
sys.stdout.write(f"{server.server_port}\n")
sys.stdout.flush()
sys.stdin.read()
