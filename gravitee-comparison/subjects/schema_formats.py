"""The formats of `json-validation`."""

import json
from collections.abc import Iterator
from random import Random

from harness.definitions import Variant, flow, step, variants
from harness.model import Api, Case, Differs, Json

ROW = "Formats in `json-validation`"
HEX = ["0123abcd"] * 4 + ["ABCDEF99", "0123abc", "0123abcg"]
OCTETS = ["0", "1", "10", "127", "255", "255", "256", "01", ""]
# A value joins one choice from each list. The first choice is valid, and the most likely.
PARTS = {
    "date-time": [
        ["2024-01-01", "2024-02-29", "2023-02-29", "2024-13-01", "2024-1-01", "0000-01-01", "20240101"],
        ["T", "t", " "],
        ["10:00:00", "23:59:59", "24:00:00", "10:60:00", "10:00", "1:00:00"],
        ["", ".5", ".123456789", ".", ",5"],
        ["+0100", "Z", "z", "+01:00", "-0530", "+01", "-23:59", "+2400", "+1", "+01:", "+0160", "", " UTC"],
    ],
    "uri": [
        [
            "",
            "https://a.test",
            "//a.test",
            "http://u:p@a_b:80",
            "http://[::1]",
            "http://[x]",
            "urn:a",
            "1:a",
            "http://é",
        ],
        ["/a", "", "/a b", "/%20", "/%2", "/é", "/a|b", "/{a}", "/../a;b=c", "/a\\b"],
        ["", "?a=1&b", "?a[]=1", "?a=<", "?"],
        ["", "#a", "#a#b", "#[1]"],
    ],
    "email": [
        ["ann", "a.b+c", "a..b", ".a", "a.", "", "a b", '"a b"', "a,b"],
        ["@", "", "@@"],
        ["a.test", "a", "a..test", "a.test.", "", "a b"],
    ],
    "hostname": [["a", "A-1", "-a", "a-", "1a", "a b", "a" * 63, "a" * 64], [".", "..", ".b."], ["test", "t1", "t!"]],
    "ipv4": [OCTETS, [".0.", ".", ".0.0."], OCTETS, ["."], OCTETS],
    "ipv6": [
        ["2001:db8", "", "FE80", "12345", "g"],
        ["::", ":0:0:0:0:0:", ":::", "::1::"],
        ["1", "", "a:b", "1.2.3.4", "1/64"],
    ],
    "uuid": [
        ["123e4567", "123E4567", "x", "{123e4567", "123e45678"],
        ["-e89b-12d3-a456-", "e89b12d3a456"],
        ["426614174000", ""],
    ],
    "mac": [["00", "aF", "0", "000"], [":1a:2b:3c:4d:", "-1a-2b-3c-4d-", ":1a:"], ["5e", "5e:6f"]],
    "base64": [["YWJj", "", "+/+/", "-_-_", "YW j"], ["YQ==", "", "YWI=", "YQ", "Y===", "Y=Q="]],
    "json-pointer": [["/a", "", "a", "#/a"], ["/0", "", "/", "/~0~1", "/~", "/~2"]],
    "md5": [HEX, ["0" * 24]],
    "sha1": [HEX, ["0" * 32]],
    "sha256": [HEX, ["0" * 56]],
    "sha512": [HEX, ["0" * 120]],
    "regex": [["a", "[a-z]", "(a|b)", "(", "[", "\\d", "(?=a)b"], ["+", "", "{2}", "*?"]],
    "unknown": [["a", ""]],
}
ONLY_GRAVITEE_ACCEPTS = {
    "date": ["2024-02-30"],
    "time": ["noon"],
    "date-time": ["2024-01-01T10:00:00+01:00:00"],
    "uri": ["http://a:port/"],
    "email": [" ann@a.test"],
    "hostname": ["a_b.test", "é.test", "a.test."],
    "uuid": ["1-1-1-1-1"],
    "mac": ["zz:1a:2b:3c:4d:5e"],
}
ONLY_TIDEGATE_ACCEPTS = {
    "date-time": ["2016-12-31T23:59:60Z", "2024-01-01T10:00:00.1234567890123Z"],
    "uri": ["http:"],
    "hostname": ["a.1"],
    "ipv6": ["::ffff:1.2.3.4"],
}
STRICTER, LAXER = Differs(ROW, "status", 200, 400), Differs(ROW, "status", 400, 200)


def sending(value: object, *differs: Differs) -> Case:
    headers = {"Accept": "application/json", "Content-Type": "application/json"}
    return Case(method="POST", headers=headers, body=json.dumps(value), differs=differs)


def checking(schema: Json, cases: list[Case]) -> Variant:
    return flow([step("json-validation", {"schema": json.dumps(schema), "errorMessage": "{}"})]), cases


def generated(name: str) -> list[str]:
    random, parts = Random(name), PARTS.get(name, [])
    values = (
        "".join(random.choice([each[0], random.choice(each)]) for each in parts)
        for _ in range(5 * sum(map(len, parts)))
    )
    return sorted(set(values))


def apis() -> Iterator[Api]:
    table = {}
    for name in PARTS | ONLY_GRAVITEE_ACCEPTS:
        cases = [sending(value) for value in (7, *generated(name))]
        cases += [sending(value, STRICTER) for value in ONLY_GRAVITEE_ACCEPTS.get(name, [])]
        cases += [sending(value, LAXER) for value in ONLY_TIDEGATE_ACCEPTS.get(name, [])]
        table[f"{name}-format"] = checking({"format": name}, cases)
    draft_7 = {"$schema": "http://json-schema.org/draft-07/schema#"}
    table["7-uri"] = checking(draft_7 | {"format": "uri"}, [sending("a:b"), sending("/a", STRICTER)])
    table["7-uuid"] = checking(draft_7 | {"format": "uuid"}, [sending("x")])
    newest = {"$schema": "https://json-schema.org/draft/2020-12/schema", "format": "uuid"}
    table["2020"] = checking(newest, [sending("x", LAXER)])
    yield variants("formats", table)
