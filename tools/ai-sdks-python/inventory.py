"""Prints, as JSON, what the installed SDKs can send and what usage they can read."""

import json
import re
import sys
from functools import cache
from importlib import import_module
from pathlib import Path
from typing import get_args, get_type_hints

from typing_extensions import is_typeddict

# The modules that declare the body of each served route.
REQUESTS = {
    "chat": ["openai.types.chat.completion_create_params"],
    "embeddings": ["openai.types.embedding_create_params"],
    "responses": [
        "openai.types.responses.response_create_params",
        "openai.types.responses.response_compact_params",
        "openai.types.beta.response_create_params",
        "openai.types.beta.response_compact_params",
    ],
    "messages": [
        "anthropic.types.message_create_params",
        "anthropic.types.beta.message_create_params",
    ],
}
USAGE = [
    "openai.types.CompletionUsage",
    "openai.types.create_embedding_response.Usage",
    "openai.types.responses.ResponseUsage",
    "openai.types.beta.BetaResponseUsage",
    "anthropic.types.Usage",
    "anthropic.types.MessageDeltaUsage",
    "anthropic.types.beta.BetaUsage",
    "anthropic.types.beta.BetaMessageDeltaUsage",
]
CALL = re.compile(r"self\._(get|post|put|patch|delete)(?:_api_list)?\(")
PATH = re.compile(r'"(/[^"?]*)')


def objects(hint):
    """Returns the object types inside unions and lists."""
    if is_typeddict(hint) or hasattr(hint, "model_fields"):
        return {hint}
    inner = [hint.__value__] if hasattr(hint, "__value__") else get_args(hint)
    return {found for argument in inner for found in objects(argument)}


def literals(hint):
    if isinstance(hint, str):
        return {hint}
    return {text for argument in get_args(hint) for text in literals(argument)}


@cache
def fields(kind):
    if is_typeddict(kind):
        return get_type_hints(kind)
    kind.model_rebuild()
    return {name: field.annotation for name, field in kind.model_fields.items()}


def below(kinds, *names):
    hints = [fields(kind).get(name) for kind in kinds for name in names]
    return {found for hint in hints for found in objects(hint)}


def type_names(kinds):
    return {name for kind in kinds for name in literals(fields(kind).get("type"))}


def leaves(kind, prefix=""):
    for name, hint in fields(kind).items():
        if not objects(hint):
            yield prefix + name
        for inner in objects(hint):
            yield from leaves(inner, f"{prefix}{name}.")


def bodies(modules):
    for module in modules:
        members = vars(import_module(module)).items()
        found = [kind for name, kind in members if re.search("(Create|Compact)Params", name) and is_typeddict(kind)]
        assert found, f"{module} declares no request"
        yield from found


def parts(requests):
    found, new = set(), below(requests, "messages", "input", "system")
    while new:
        found |= new
        new = (below(new, "content", "output") | below(below(new, "source"), "content")) - found
    return found


def routes(package):
    for file in Path(import_module(package).__file__).parent.glob("resources/**/*.py"):
        text = file.read_text(encoding="utf-8")
        for call in CALL.finditer(text):
            path = PATH.search(text, call.end())[1].removeprefix("/v1")
            yield f"{call[1].upper()} {re.sub('{.*?}', 'ID', path)}"


def main():
    by_route = {route: set(bodies(modules)) for route, modules in REQUESTS.items()}
    requests = set().union(*by_route.values())
    usage = [getattr(import_module(module), name) for module, name in (path.rsplit(".", 1) for path in USAGE)]
    inventory = {
        "usage": {path for kind in usage for path in leaves(kind)},
        "iterations": type_names(below(usage, "iterations")),
        "parts": type_names(parts(requests)),
        "tools": type_names(below(requests | parts(requests), "tools")),
        "fields": {f"{route}.{name}" for route, kinds in by_route.items() for kind in kinds for name in fields(kind)},
        "routes": {*routes("openai"), *routes("anthropic")},
    }
    json.dump(inventory, sys.stdout, default=sorted)


main()
