"""The policy transform-queryparams."""

from collections.abc import Iterator

from harness.definitions import Variant, flow, step
from harness.model import Api, Case, Differs, Json
from subjects._policies import FAILING, NULL, named, policy_api

ROW = "`transform-queryparams`"
CAPITAL = "?A=1&c="
QUERIES = ["", "?a=1", "?a=1&a=2&b=3", "?b=x%20y+z&a", CAPITAL]


def adding(values: dict[str, str | None], append: bool = False) -> Json:
    return {"addQueryParameters": [each | {"appendToExistingArray": append} for each in named(values)]}


def variant(configuration: Json, *cases: Case) -> Variant:
    return flow([step("transform-queryparams", configuration)]), cases or [Case(query) for query in QUERIES]


def forwarded(key: str, query: str, gravitee: str, tidegate: str) -> Case:
    return Case(
        query, differs=[Differs(ROW, "endpoint.target", f"/backend/{key}{gravitee}", f"/backend/{key}{tidegate}")]
    )


def replacing(key: str, values: dict[str, str | None], added: str) -> Variant:
    """A step that sets `a` also removes the client's `A`."""
    capital = forwarded(key, CAPITAL, f"{CAPITAL}&{added}", f"?c=&{added}")
    return variant(adding(values), *(capital if query == CAPITAL else Case(query) for query in QUERIES))


def apis() -> Iterator[Api]:
    table = {
        "set": replacing("set", {"a": "new", "z": "{#request.method}"}, "a=new&z=GET"),
        "append": variant(
            adding({"a": "new"}, append=True),
            Case(),
            Case("?b&a=1"),
            forwarded("append", "?a=1&b", "?a=1&a=new&b", "?a=1&b&a=new"),
        ),
        "spaces": variant(adding({"x y": "1 2", "z": "%41+/?=:@,"})),
        "empty": replacing("empty", {"a": "", "b": None, " ": "blank"}, "a="),
        "null": variant(
            adding({"a": FAILING, "z": NULL}),
            Case(),
            *(
                forwarded("null", query, query, rest)
                for query, rest in zip(QUERIES[1:], ("", "?b=3", "?b=x%20y+z", "?c="), strict=True)
            ),
        ),
        "copy": variant(adding({"z": "{#request.params['b']}"})),
        "remove": variant({"removeQueryParameters": ["a", "none", ""]}),
        "remove-added": variant(adding({"z": "1"}) | {"removeQueryParameters": ["z"]}),
        "clear": variant({"clearAll": True}),
        "clear-add": variant(adding({"z": "1"}) | {"clearAll": True, "removeQueryParameters": ["z"]}),
        "separator": variant(adding({"a": "1&b"}), forwarded("separator", "", "?a=1&b", "?a=1%26b")),
        "symbols": variant(adding({"a": '[|";]'}), forwarded("symbols", "", '?a=[|";]', "?a=[|%22%3B]")),
        "attribute": variant(adding({"a": NULL}), forwarded("attribute", "?a=1", "?a=1", "")),
        "encoded": variant({"removeQueryParameters": ["a"]}, forwarded("encoded", "?%61=1", "?%61=1", "")),
    }
    yield policy_api("transform-queryparams", table)
