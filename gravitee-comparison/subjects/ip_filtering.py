"""The policy ip-filtering. Clients connect from several loopback addresses."""

import re
from collections.abc import Iterator
from itertools import product

from harness.definitions import Variant, flow, step
from harness.model import REJECTED, Api, Case, Differs, Json
from subjects._policies import SHOW_KEY, policy_api

ROW = "`ip-filtering`"
ENTRIES = [
    [],
    ["127.0.0.9"],
    ["127.0.0.8/30"],
    ["127.0.0.9/29", "127.0.0.7"],
    ["0.0.0.0/0"],
    ["{#request.remoteAddress}"],
]
FORWARDED = {"matchAllFromXForwardedFor": True}


def filtering(configuration: Json, *cases: Case) -> Variant:
    return flow([step("ip-filtering", configuration)]), cases


def forwarded(addresses: str | list[str], *differs: Differs) -> Case:
    return Case(headers={"X-Forwarded-For": addresses}, differs=differs)


def apis() -> Iterator[Api]:
    clients = [Case(source=f"127.0.0.{host}", note=f"from .{host}") for host in (7, 8, 9, 11, 12)]
    stricter = Differs(ROW, "status", 200, 403)
    table = {
        f"{kind}-{number}": filtering({kind: entries}, *clients)
        for kind, (number, entries) in product(("whitelistIps", "blacklistIps"), enumerate(ENTRIES))
        if entries
    }
    # A blacklist also denies the first and the last address of a range.
    for number, ends in ((2, (8, 11)), (3, (8,))):
        cases = [
            Case(source=f"127.0.0.{host}", note=f"from .{host}", differs=[stricter] if host in ends else [])
            for host in (7, 8, 9, 11, 12)
        ]
        table[f"blacklistIps-{number}"] = filtering({"blacklistIps": ENTRIES[number]}, *cases)
    chains = [forwarded(each) for each in ("10.0.0.1", "10.1.0.1", "10.0.0.1 ,10.0.0.2", "")]
    first = Differs(ROW, "body", re.compile(r"Your IP \(10.1.0.1, 10.1.0.2\).*"), re.compile(r"Your IP \(10.1.0.1\).*"))
    listed = ["10.0.0.0/24"]
    table |= {
        "both": filtering({"whitelistIps": ["127.0.0.0/24"], "blacklistIps": ["127.0.0.9"]}, *clients),
        "inclusive": filtering(
            {"blacklistIps": ["127.0.0.8/30"], "isInclusiveHostCount": True},
            Case(source="127.0.0.9"),
            Case(source="127.0.0.8", differs=[stricter]),
        ),
        "single": filtering({"blacklistIps": ["127.0.0.1/32"]}, Case(differs=[stricter])),
        "ignored": filtering({"whitelistIps": listed}, forwarded("10.0.0.1"), Case(headers=SHOW_KEY)),
        "allow": filtering(
            FORWARDED | {"whitelistIps": listed},
            Case(),
            *chains,
            forwarded("unknown"),
            forwarded("10.1.0.1, 10.1.0.2", first),
            forwarded("10.0.0.1, 10.1.0.1", stricter),
        ),
        "deny": filtering(
            FORWARDED | {"blacklistIps": listed},
            *chains,
            forwarded("unknown", stricter),
            forwarded(["10.1.0.1", "10.0.0.1"], stricter),
        ),
        "six": filtering(
            FORWARDED | {"blacklistIps": ["fd00::1"]}, forwarded("fd00::1"), forwarded("fd00:0::1", stricter)
        ),
        "six-range": filtering(FORWARDED | {"blacklistIps": ["fd00::/64"]}, forwarded("fd00::1", stricter)),
    }
    yield policy_api("ip-filtering", table)
    empty = filtering({"whitelistIps": []}, Case(differs=[Differs(ROW, "status", 200, REJECTED)]))
    yield policy_api("ip-filtering-empty", {"whitelist": empty})
