"""`policy-request-validation`: each constraint, optional values, and messages."""

import json
import re
from collections.abc import Iterator
from typing import Any

from harness.definitions import Variant, flow, step, variants
from harness.model import Api, Case, Differs, Json

ROW = "`request-validation`"
LAXER = [Differs(ROW, "status", 400, 200)]
STRICTER = [Differs(ROW, "status", 200, 400)]
PARAMETER = "{#request.params['e']}"
FIELD = "{#jsonPath(#request.content, '$.e')}"
# A constraint, the values with the same result, those that only Tidegate accepts, and those that only Gravitee accepts.
CONSTRAINTS: list[tuple[list[str], list[object], list[object], list[object]]] = [
    (["NOT_NULL"], ["a", "", " ", "\t", "null", None, 0, False], [], ["\u00a0"]),
    (
        ["MIN", "0"],
        ["0", "-1", "+1", "0.5", ".5", "1e2", " 1 ", "", "a", "inf", "0x1", 3],
        [],
        ["-0.5", "NaN", "1d", "Infinity"],
    ),
    (
        ["MAX", "3"],
        ["3", "4", "03", "3.0", "-9", "1,5", "9" * 30, 2.5, None],
        [],
        ["3.5"],
    ),
    (["SIZE", "2", "3"], ["", "a", "ab", "äöü", "abcd", "  ", 12], ["😀😀"], []),
    (
        ["ENUM", "a", "1", "{#request.method}"],
        ["a", "A", "a ", "", 1, "POST", None],
        [],
        [],
    ),
    (["PATTERN", "[0-9]+"], ["7", "a7b", "a", ""], [], []),
    (["PATTERN", r"^\w+$"], ["a_1", "é", "a b", "a\nb"], [], ["a\n"]),
    (["PATTERN", "(?i)^(?!admin)"], ["Admin", "user"], [], []),
    (["PATTERN", "{#context.attributes['none']}"], [], [], ["a"]),
    (
        ["MAIL"],
        [
            "a@example.org",
            "A.b+c@x.example.ORG",
            "a@b",
            "a",
            "",
            "a b@example.org",
            "A <a@example.org>",
        ],
        ["o'neil@example.org", "a@example.technology", "zoé@example.org"],
        ["a..b@example.org", "a%40example.org"],
    ),
    (
        ["DATE", "yyyy-MM-dd"],
        [
            "2024-02-29",
            "2023-02-29",
            "2024-2-9",
            "24-02-09",
            "2024-02-09x",
            "2024-13-01",
            "",
        ],
        [],
        [" 2024-02-09"],
    ),
    (["DATE", "yyyyMMdd"], ["20240229", "2024022"], ["202402290"], []),
    (["DATE", "dd MMM yyyy"], ["09 Feb 2024", "9 february 2024", "09 02 2024"], [], []),
    (
        ["DATE", "yyyy-MM-dd'T'HH:mm:ssXXX"],
        [
            f"2024-02-09T{time}"
            for time in (
                "10:00:00Z",
                "10:00:00+01:00",
                "24:00:00Z",
                "10:00:60Z",
                "10:00:00",
            )
        ],
        ["2024-02-09T10:00:00+0100"],
        [],
    ),
]


def apis() -> Iterator[Api]:
    table: dict[str, Variant] = {}
    for index, (constraint, same, laxer, stricter) in enumerate(CONSTRAINTS):
        cases = [
            Case(
                "",
                "POST",
                {"Content-Type": "application/json"},
                body=json.dumps({"e": value}),
                differs=differs,
                note=f"{constraint} {value!r}",
            )
            for values, differs in ((same, []), (laxer, LAXER), (stricter, STRICTER))
            for value in values
        ]
        table[f"{index:02}"] = (
            validation(rule(FIELD, *constraint), scope="REQUEST_CONTENT"),
            cases,
        )
    yield variants("constraints", table)
    yield variants("validation-options", options())


def options() -> dict[str, Variant]:
    optional = {"isRequired": False}
    indexed = rule("{#request.params['e'][0]}", "MIN", "3")
    decoded = Differs("The value of a query parameter has an encoded letter or digit", "status", 400, 200)
    present = [Case("?e=3"), Case("?e=2"), Case("?e=3&e=2"), Case("?e=%33", differs=[decoded])]
    wording = [
        Differs(
            ROW,
            "body",
            re.compile(".*Unable to evaluate.*"),
            re.compile(".*(must be higher|not valid JSON).*"),
        )
    ]
    encoded = Differs("The name of a query parameter is percent-encoded", "status", 200, 400)
    messages = ["", "plain", "%s < %s", "%2$s%% > %1$s%n"]
    return {
        "required": (
            validation(rule(PARAMETER, "MIN", "3")),
            [*present, Case(), Case("?e="), Case("?e")],
        ),
        "optional": (
            validation(rule(PARAMETER, "MIN", "3") | optional),
            [
                *present,
                Case(),
                Case("?e=", differs=LAXER),
                Case("?e"),
                Case("?%65=2", differs=[encoded]),
            ],
        ),
        "index-required": (validation(indexed), [*present, Case(differs=wording)]),
        "index-optional": (
            validation(indexed | optional),
            [Case(differs=LAXER), Case("?e")],
        ),
        "header": (
            validation(rule("{#request.headers['X-E']}", "ENUM", "a") | optional),
            [
                Case(),
                *(Case(headers={"X-E": value}) for value in ("a", "b", ["a", "b"])),
            ],
        ),
        "body": (
            validation(rule(FIELD, "MIN", "3") | optional, scope="REQUEST_CONTENT"),
            [
                Case("", "POST", {"Content-Type": "application/json"}, "{}"),
                Case("", "POST", {"Content-Type": "application/json"}, '{"e": [', differs=wording),
            ],
        ),
        "messages": (
            validation(
                *(rule(PARAMETER, "MIN", "3", message=text) for text in messages),
                status="422",
            ),
            [Case("?e=2"), Case("?e=2", headers={"Accept": "application/json"})],
        ),
        "bad-message": (
            validation(rule(PARAMETER, "MIN", "3", message="%d")),
            [Case("?e=2", differs=STRICTER)],
        ),
        "empty": (validation(), [Case()]),
    }


def validation(*rules: Json, **fields: Any) -> Json:
    return flow(
        [
            step(
                "policy-request-validation",
                {"scope": "REQUEST", "status": "400", "rules": rules} | fields,
            )
        ]
    )


def rule(value: str, kind: str, *parameters: str, **fields: Any) -> Json:
    return {
        "input": value,
        "isRequired": True,
        "constraint": {"type": kind, "parameters": parameters} | fields,
    }
