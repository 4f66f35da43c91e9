"""What the cases of several policies share."""

from collections.abc import Mapping

from harness.definitions import Variant, variants
from harness.model import Api, Differs, Expected, Json

# A request with this header gets the key of its error.
SHOW_KEY = {"Accept": "text/x-key"}
NULL = "{#context.attributes['none']}"
FAILING = "{#request.headers['X-None'][0]}"
USER_AGENT = Differs("A policy calls a service", "service.header.user-agent", None, "tidegate")


def named(values: Mapping[str, str | None]) -> list[Json]:
    return [{"name": name, "value": value} for name, value in values.items()]


def server_error(gravitee: Expected, tidegate: str = "Internal Server Error") -> Differs:
    return Differs("The text of a 500 response", "body", gravitee, tidegate)


def kept_ids(*names: str) -> list[Differs]:
    return [
        Differs("The `X-Gravitee-…` headers of a response", f"header.x-gravitee-{name}", None, "ID") for name in names
    ]


def policy_api(name: str, table: dict[str, Variant], **fields: object) -> Api:
    template = {"status": 418, "body": "{#error.statusCode} {#error.key}"}
    return variants(name, table, responseTemplates={"DEFAULT": {"text/x-key": template}}, **fields)
