"""`resource-filtering`: its options, and generated Ant patterns."""

import re
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from random import Random

from harness.definitions import flow, step, v4
from harness.model import REJECTED, Api, Case, Differs, Json
from subjects import _ant

ROW = "`resource-filtering`"
# Segments of patterns, each with texts that match it or nearly do.
SEGMENTS = {
    "a": ["a", "a", "A"],
    "users": ["users"],
    "a.b": ["a.b", "axb"],
    "(a)+$": ["(a)+$", "aa"],
    "*": ["a", "7", "a.b"],
    "**": ["", "a", "a/users", "a/a/7"],
    "?": ["a", "ab"],
    "a*": ["a", "ab", "ba"],
    "a**b": ["ab", "axb", "a/b"],
    "*.json": ["a.json", ".json", "ajson"],
    "{id}": ["7", "a-b"],
    "{*rest}": ["a", "a/b"],
    "v{n}": ["v", "v1"],
    "{a}-{b}": ["a-b", "-", "ab"],
    "{id:[0-9]+}": ["7", "42", "7a"],
    r"{id:\d{2,3}}": ["42", "123", "1234"],
    "{id:^a$}": ["a", "aa"],
    "{id:.*}": ["a", "a/b"],
    "{id:(?i)me}": ["me", "ME"],
    "{id:(?!me).+}": ["me", "you"],
    "*.{type:json|xml}": ["a.json", "a.xml", "xml"],
}
# The generated whitelists and paths that Gravitee admits because a wildcard matches the context path.
IN_CONTEXT = {
    ("/*/{id:(?!me).+}/", "/a/"),
    ("/{id:(?!me).+}", ""),
    ("//{a}-{b}/{id:(?!me).+}/*/{id:.*}", "/ab/you/7"),
    ("/{id}", ""),
}
Entry = tuple[Json, Sequence[Case]]


def apis() -> Iterator[Api]:
    for seed in range(3):
        name, random = f"ant-{seed}", Random(seed)
        entries = [generate(name, random) for _ in range(50)]
        yield filters(name, [entry for entry in entries if not denies_only_one_segment(entry)])
    for name, pattern in (("rest", "/{id:.*}"), ("expression", "/{#request.method}")):
        yield filters(f"resource-{name}", [({"blacklist": [rule(pattern)]}, [differing("/a", 403, REJECTED)])])
    yield filters("resource-options", list(options("resource-options")))
    yield filters(
        "resource-no-pattern",
        [({"blacklist": [{"methods": ["GET"]}]}, [differing("/a", 405, REJECTED)])],
    )


def filters(name: str, entries: Sequence[Entry]) -> Api:
    """A header selects the configuration, so that patterns see the whole path."""
    flows, cases = [], []
    for index, (configuration, own) in enumerate(entries):
        condition = f"{{#request.headers['X-Set'][0] == '{index}'}}"
        flows.append(flow([step("resource-filtering", configuration)], condition=condition))
        cases += [replace(case, headers={"X-Set": str(index)}, note=str(configuration)) for case in own]
    return v4(name, flows, cases)


def generate(name: str, random: Random) -> Entry:
    segments = random.choices([*SEGMENTS, *["**", "*"] * 3], k=random.randint(1, 4))
    pattern = random.choice(["/", "/", "", f"/{name}/", "//"]) + "/".join(segments) + random.choice(["", "", "", "/"])
    # `options` has the case of a final slash for these patterns.
    endings = [""] if "**" in segments and pattern.endswith("/*") else ["", "", "/"]
    paths = []
    for _ in range(8):
        parts = [random.choice(SEGMENTS[segment]) for segment in segments]
        parts = random.choice([parts, parts, parts, parts[:-1], [*parts, "a"]])
        paths.append("".join(f"/{part}" for part in parts if part) + random.choice(endings))
    kind = random.choice(["whitelist", "blacklist"])
    if kind == "blacklist":
        return blacklist(name, pattern, dict.fromkeys(paths))
    return {kind: [rule(pattern)]}, [
        differing(path, 200, 403) if (pattern, path) in IN_CONTEXT else Case(path) for path in dict.fromkeys(paths)
    ]


def blacklist(name: str, pattern: str, targets: Iterable[str]) -> Entry:
    """Only Tidegate denies a path that Gravitee would deny in another letter case, or with another ending."""
    cases = []
    for target in targets:
        path = target.partition("?")[0]
        exact = _ant.matches(pattern, f"/{name}", path)
        bare = path.removesuffix("/")
        readings = (path, bare, f"{bare}/") if pattern.endswith("/") else (path, bare)
        loose = any(_ant.matches(pattern, f"/{name}", each, re.IGNORECASE) for each in readings)
        cases.append(differing(target, 200, 403) if loose and not exact else Case(target))
    return {"blacklist": [rule(pattern)]}, cases


def denies_only_one_segment(entry: Entry) -> bool:
    """Tidegate rejects a blacklist whose last variable seems to take the rest of the path."""
    return any(each["pattern"].endswith(("{*rest}", "{id:.*}")) for each in entry[0].get("blacklist", []))


def options(name: str) -> Iterator[Entry]:
    grid = [Case(path, method) for path in ("/a", "/a/b", "/c") for method in ("GET", "DELETE")]
    yield {}, grid[:1]
    yield {"whitelist": [], "blacklist": []}, grid[:1]
    for kind in ("whitelist", "blacklist"):
        yield {kind: [rule("/a/**", "GET"), rule("/a/b", "DELETE")]}, grid
        yield {kind: [{"pattern": "/a"}]}, grid
    yield {"whitelist": [rule("/a/**")], "blacklist": [rule("/a/b", "DELETE")]}, grid
    yield {"blacklist": [rule("/**", "OTHER")]}, [Case("/a", "PURGE"), Case("/a")]
    for pattern in ("", "/", "/*", "/*/", "/**", "/{id}", "/{}", "/{a"):
        yield blacklist(name, pattern, ("", "/", "/a", "/a/", "/a?b=/c"))
    for pattern in ("/admin", "/admin/"):
        yield blacklist(name, pattern, ("/admin", "/admin/", "/Admin", "/Admin/", "/admins"))
    yield (
        {"blacklist": [rule("/users/{id}/secrets")]},
        [Case("/users/7/secrets"), Case("/users//7/secrets")],
    )
    yield (
        {"blacklist": [rule("/a/b")]},
        [differing("/a%2Fb", 200, 403), differing("/a;v=1/b", 200, 403)],
    )
    yield {"blacklist": [rule("/a"), rule("/a", "GET")]}, [differing("/a", 405, 403)]
    yield {"whitelist": [rule("/{tenant}/{id}")]}, [differing("/admin", 200, 403), Case("/a/7")]
    yield {"blacklist": [rule("/a/*/**")]}, [differing("/a/", 200, 403)]
    yield {"whitelist": [rule("/a/*/")]}, [differing("/a/", 200, 403)]
    yield {"blacklist": [rule("/**/a/*")]}, [differing("/a/", 200, 403)]
    yield (
        {"blacklist": [rule("/a/{id:[^/]+}"), rule("/b ")]},
        [differing("/a/7", 200, 403), differing("/b", 200, 403)],
    )
    yield {"blacklist": [rule("/a/{id:[}")]}, [differing("/a/7", 500, 403), Case("/b")]


def rule(pattern: str, *methods: str) -> Json:
    return {"pattern": pattern, "methods": methods}


def differing(path: str, gravitee: int, tidegate: int | str) -> Case:
    return Case(path, differs=[Differs(ROW, "status", gravitee, tidegate)])
