"""The policy xml-threat-protection."""

from collections.abc import Iterator

from harness.definitions import SERVICE, Variant, flow, step
from harness.model import Api, Case, Differs, Json
from subjects._policies import SHOW_KEY, policy_api

ROW = "`json-threat-protection`, `xml-threat-protection`"
TEXTS = [
    "",
    "text",
    "<a>",
    "<a></b>",
    "<a/><b/>",
    "<a/>b",
    "<a b=1/>",
    '<a b="1" b="2"/>',
    "<a>&none;</a>",
    "<a>&</a>",
    "<1/>",
    "<a>\0</a>",
    "<a>]]></a>",
    "<a><!-- -- --></a>",
    ' <?xml version="1.0"?><a/>',
    '<?xml version="1.1"?><a>&#1;</a>',
    '<a b="&"/>',
    '<a 1=""/>',
    "<?1?><a/>",
    "<a>&#0;</a>",
    '<a b="<"/>',
    '<?xml version="1.0"?><!-- c --><?p i?><a>&lt;&#65;<![CDATA[<]]></a>',
    "<!DOCTYPE a><a/>",
]


def documents(size: int) -> dict[str, str]:
    """Returns, for each limit, a document that has this size."""
    chain = "".join(f'<!ENTITY e{n} "&e{n - 1};">' for n in range(2, size + 1))
    return {
        "maxElements": f"<a>{'<b/>' * (size - 1)}</a>",
        "maxDepth": "<a>" * size + "</a>" * size,
        "maxLength": f"<a>{'x' * (size - 7)}</a>",
        "maxAttributesPerElement": "<a" + "".join(f' b{n}="1"' for n in range(size)) + "/>",
        "maxAttributeValueLength": f'<a b="{"é" * size}"/>',
        "maxChildrenPerElement": f"<a>{'<b><c/></b>' * size}</a>",
        "maxTextValueLength": f"<a>{'é' * size}</a>",
        "maxEntities": f'<!DOCTYPE a [<!ENTITY e "x">]><a>{"&e;" * size}</a>',
        "maxEntityDepth": f'<!DOCTYPE a [<!ENTITY e1 "x">{chain}]><a>&e{size};</a>',
    }


def post(body: str, *differs: Differs, media_type: str = "text/xml") -> Case:
    return Case("", "POST", SHOW_KEY | {"Content-Type": media_type}, body, differs=differs)


def limiting(limits: Json, *cases: Case) -> Variant:
    return flow([step("xml-threat-protection", limits)]), cases


def apis() -> Iterator[Api]:
    unlimited = dict.fromkeys(documents(1), -1)
    stricter = Differs(ROW, "status", 200, 418)
    lenient = Differs(ROW, "status", 418, 200)
    external = f'<!DOCTYPE a [<!ENTITY e SYSTEM "{SERVICE}/entity">]>'
    table = {
        limit: limiting(unlimited | {limit: 10}, *(post(documents(size)[limit]) for size in (9, 10, 11, 500)))
        for limit in unlimited
    }
    table |= {
        "syntax": limiting(unlimited, *map(post, TEXTS)),
        "lenient": limiting(unlimited, *(post(text, lenient) for text in ("<p:a/>", '<a b=""c=""/>', "\ufeff<a/>"))),
        "expanded": limiting(unlimited, post('<!DOCTYPE a [<!ENTITY e "<b/>">]><a>&e;</a>', stricter)),
        "expanded-text": limiting(
            unlimited | {"maxTextValueLength": 2}, post('<!DOCTYPE a [<!ENTITY e "long">]><a>&e;</a>')
        ),
        "escaped": limiting(unlimited | {"maxAttributeValueLength": 3}, post('<a b="&amp;&#65;"/>')),
        "parameter": limiting(unlimited, post('<!DOCTYPE a [<!ENTITY % e "">]><a/>', stricter)),
        "absent": limiting({}, post(documents(101)["maxDepth"], Differs("A step omits an option", "status", 200, 418))),
        "null": limiting(dict.fromkeys(unlimited), post(documents(101)["maxDepth"])),
        "predefined": limiting(unlimited | {"maxEntities": 1}, post("<a>&lt;&lt;&#65;&#65;</a>")),
        "external": limiting(unlimited, post(external + "<a>&e;</a>"), post(external + "<a/>", stricter)),
        "allowed": limiting(unlimited | {"allowExternalEntities": True}, post(external + "<a>&e;</a>")),
        "types": limiting(
            unlimited,
            Case("", "POST", {"Content-Type": "text/xml"}, "<a>"),
            post("<a>", Differs(ROW, "status", 200, 415), media_type="text/plain"),
            *(post("<a>", media_type=each) for each in ("application/xml", "application/soap+xml")),
            post("<a>", stricter, media_type="text/xml; charset=utf-8"),
        ),
    }
    yield policy_api("xml-threat-protection", table)
