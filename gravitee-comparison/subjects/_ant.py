"""A model of Gravitee's Ant patterns, from which the expected differences of generated cases follow."""

import re
from collections.abc import Sequence

WILDCARD = re.compile(r"(\?|\*|\{(?:\{[^/]+?}|[^/{}])+?})")


def matches(pattern: str, context: str, path: str, flags: re.RegexFlag = re.NOFLAG) -> bool:
    """Compares the whole path with the pattern, and with the pattern below the context path."""
    return any(_matches(each, context + path, flags) for each in (pattern, f"{context}/{pattern}"))


def _matches(pattern: str, path: str, flags: re.RegexFlag) -> bool:
    if not pattern.startswith("/"):
        return False
    wanted, given = ([part for part in text.split("/") if part] for text in (pattern, path))
    if path.endswith("/") and "**" not in wanted and wanted[len(given) :] == ["*"]:
        return _all_match(wanted[:-1], given, flags)
    same_ending = wanted[-1:] == ["**"] or pattern.endswith("/") == path.endswith("/")
    return same_ending and _all_match(wanted, given, flags)


def _all_match(wanted: Sequence[str], given: Sequence[str], flags: re.RegexFlag) -> bool:
    if not wanted:
        return not given
    if wanted[0] == "**":
        return any(_all_match(wanted[1:], given[skipped:], flags) for skipped in range(len(given) + 1))
    return bool(given and re.fullmatch(_regex(wanted[0]), given[0], flags)) and _all_match(wanted[1:], given[1:], flags)


def _regex(segment: str) -> str:
    parts = WILDCARD.split(segment)
    return "".join(_wildcard(part) if index % 2 else re.escape(part) for index, part in enumerate(parts))


def _wildcard(text: str) -> str:
    if text == "?":
        return "."
    expression = text[:-1].partition(":")[2] or ".*"
    # Python accepts a flag inside an expression only for a group.
    return f"(?i:{expression[4:]})" if expression.startswith("(?i)") else f"(?:{expression})"
