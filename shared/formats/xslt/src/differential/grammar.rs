//! A grammar of stylesheets and documents. It avoids the cases in which libxml2 or libxslt deviates from the W3C text.

use rand::rngs::StdRng;
use rand::seq::IndexedRandom as _;

/// Beyond this depth every rule takes its first alternative, which must not be recursive.
const DEPTH_MAX: usize = 7;

/// A name and its alternatives, in which `%name;` refers to a rule.
type Rule = (&'static str, &'static [&'static str]);

/// Returns a random expansion of a rule.
pub(super) fn generate(rule: &str, rng: &mut StdRng) -> String {
    expand(rule, 0, rng)
}

fn expand(rule: &str, depth: usize, rng: &mut StdRng) -> String {
    let mut rules = DOCUMENT.iter().chain(XPATH).chain(XSLT);
    let (_, alternatives) = rules.find(|(name, _)| *name == rule).expect(rule);
    let count = if depth > DEPTH_MAX {
        1
    } else {
        alternatives.len()
    };
    let mut parts = alternatives[..count].choose(rng).unwrap().split('%');
    let mut text = parts.next().unwrap().to_owned();
    for part in parts {
        match part.split_once(';') {
            Some((name, rest)) => text += &(expand(name, depth + 1, rng) + rest),
            None => text += &format!("%{part}"),
        }
    }
    text
}

#[rustfmt::skip]
const DOCUMENT: &[Rule] = &[
    ("document", &[r#"<r xmlns:n="urn:n" xml:lang="en-GB">%element;%content;%element;%element;</r>"#]),
    ("content", &["%text;", "", "%element;", "%content;%element;", "%element;%content;%element;", "<!--%word;-->%content;", "<?p %word;?>%content;"]),
    ("element", &["<a%attributes;>%text;</a>", "<a%attributes;>%content;</a>", "<b%attributes;>%content;</b>", "<c%attributes;/>", "<n:a%attributes;>%content;</n:a>", r#"<b xmlns="urn:n"%attributes;>%content;</b>"#]),
    ("attributes", &["", r#" k="%word;""#, r#" k="%digit;" v="%word;""#, r#" n:k="%digit;""#, r#" v="%digit;" xml:lang="fr""#]),
    ("text", &["%digit;", "%word;", " ", " x  y ", "&lt;&amp;&#10;", "é𝄞", " 2.5 "]),
    // Deviation: libxml2 reads `1e3` and a lone `-` as numbers (XPath §4.4), so texts have no `e` and no `-`.
    ("word", &["x", "y", "xy", "yxz", "1", "07"]),
    ("digit", &["1", "2", "3", "0"]),
];

#[rustfmt::skip]
const XPATH: &[Rule] = &[
    ("nodes", &["*", ".", "%path;", "%path;", "/%path;", "//%step;", ".//%step;", "%path;/@%attribute;", "@%attribute;", "%nodes; | %nodes;", "(%nodes;)[%predicate;]", "key('k', %string;)", "$all", "current()"]),
    ("path", &["%step;", "%step;/%step;", "%step;//%step;", "../%step;"]),
    ("step", &["%test;", "%test;[%predicate;]", "%axis;::%test;", "%axis;::%test;[%predicate;]", "*[%predicate;][%predicate;]"]),
    ("axis", &["child", "descendant", "descendant-or-self", "parent", "ancestor", "ancestor-or-self", "self", "following", "following-sibling", "preceding", "preceding-sibling"]),
    ("test", &["*", "*", "a", "b", "n:a", "n:*", "node()", "text()", "comment()", "processing-instruction('p')"]),
    ("attribute", &["k", "v", "n:k", "*"]),
    ("predicate", &["%digit;", "last()", "position() %comparison; %digit;", "%boolean;", "%nodes;"]),
    ("comparison", &["=", "!=", "&lt;", "&lt;=", ">", ">="]),
    ("value", &["%string;", "%number;", "%nodes;", "%boolean;"]),
    ("boolean", &["true()", "boolean(%value;)", "not(%value;)", "(%value;) %comparison; (%value;)", "(%boolean; and %boolean;)", "(%boolean; or %boolean;)", "contains(%string;, %string;)", "starts-with(%string;, %string;)", "lang('en')"]),
    ("number", &["%digit;", "2.5", "-0.5", "position()", "last()", "count(%nodes;)", "sum(%nodes;)", "number(%value;)", "string-length(%string;)", "(%number; %operator; %number;)", "-(%number;)", "floor(%number;)", "ceiling(%number;)", "round(%number;)"]),
    ("operator", &["+", "-", "*", "div", "mod"]),
    ("string", &["'%word;'", "''", "string(%nodes;)", "string(%boolean;)", "string(%short number;)", "name(%nodes;)", "local-name(%nodes;)", "namespace-uri(%nodes;)", "concat(%string;, %string;)", "normalize-space(%string;)", "substring(%string;, %number;)", "substring(%string;, %number;, %number;)", "substring-before(%string;, %string;)", "substring-after(%string;, %string;)", "translate(%string;, 'xyx𝄞', 'é1')"]),
    // Deviation: libxml2 prints at most 15 digits, and an exponent for large and small numbers (XPath §4.2).
    ("short number", &["(round(%number; * 8) mod 8000 div 8)"]),
];

#[rustfmt::skip]
const XSLT: &[Rule] = &[
    ("stylesheet", &[r#"<xsl:stylesheet version="1.0" xmlns:xsl="http://www.w3.org/1999/XSL/Transform" xmlns:n="urn:n">%declarations;%root template;%template;%template;</xsl:stylesheet>"#]),
    ("declarations", &[r#"%space;<xsl:key name="k" match="%name pattern;" use="%key;"/><xsl:variable name="all" select="//*"/><xsl:attribute-set name="s"><xsl:attribute name="k">s</xsl:attribute></xsl:attribute-set>%named template;"#]),
    ("space", &["", r#"<xsl:strip-space elements="*"/>"#, r#"<xsl:strip-space elements="r a n:*"/><xsl:preserve-space elements="n:a"/>"#]),
    ("key", &["@k", ".", "@*", "name()"]),
    ("root template", &[r#"<xsl:template match="/"><out><xsl:for-each select="//*"><i>%instruction;</i></xsl:for-each><xsl:apply-templates/></out></xsl:template>"#]),
    ("named template", &[r#"<xsl:template name="t"><xsl:param name="p" select="%digit;"/><xsl:value-of select="concat($p, position())"/></xsl:template>"#]),
    ("template", &[r#"<xsl:template match="%pattern;"%priority;><t%digit;/>%instruction;<xsl:apply-templates select="node()"/></xsl:template>"#]),
    ("priority", &["", "", r#" priority="0.25""#, r#" priority="-1""#]),
    ("name pattern", &["a", "b", "*", "n:*", "a|b"]),
    // Deviation: libxslt lets the `*` of `*//a` match the root node.
    ("pattern", &["%test;", "%test;[%pattern predicate;]", "%test;/%test;", "b//%test;", "/r/%test;", "//%test;", "%pattern; | %pattern;"]),
    ("pattern predicate", &["%digit;", "last()", "@k", "@k = '%word;'", "not(*)", "position() > 1"]),
    ("instruction", &[r#"<xsl:value-of select="%string;"/>"#, r#"<xsl:value-of select="%short number;"/>"#, r#"<xsl:value-of select="%boolean;"/>"#, "%instruction;%instruction;", "<xsl:text>%text;</xsl:text>", r#"<e%attributes; w="{%string;}{{}}">%instruction;</e>"#, r#"<e><xsl:copy-of select="@*"/><xsl:copy-of select="%tree nodes;"/></e>"#, r#"<xsl:element name="%name;" use-attribute-sets="s"><xsl:attribute name="%name;"><xsl:value-of select="%string;"/></xsl:attribute></xsl:element>"#, r#"<xsl:element name="%name;" namespace="urn:m"><xsl:attribute name="%name;" namespace="urn:%word;">v</xsl:attribute>%instruction;</xsl:element>"#, "<e><xsl:copy>%instruction;</xsl:copy></e>", "<xsl:comment>%word;</xsl:comment>", r#"<xsl:processing-instruction name="q">%word;</xsl:processing-instruction>"#, r#"<xsl:if test="%value;">%instruction;</xsl:if>"#, r#"<xsl:choose><xsl:when test="%boolean;">w</xsl:when><xsl:otherwise>%instruction;</xsl:otherwise></xsl:choose>"#, r#"<xsl:for-each select="%nodes;">%sort;[<xsl:value-of select="concat(name(), .)"/>]</xsl:for-each>"#, r#"<xsl:for-each select="*">%sort;%instruction;</xsl:for-each>"#, r#"<xsl:apply-templates select="%nodes;" mode="built-in"/>"#, r#"<xsl:call-template name="t"/>"#, r#"<xsl:call-template name="t"><xsl:with-param name="p">%instruction;</xsl:with-param></xsl:call-template>"#, r#"<xsl:number %level; format="%format;"/>"#, r#"<xsl:number value="count(%nodes;) * 19 + 1" format="%format;"/>"#, r#"<xsl:value-of select="format-number(%short number;, '%decimal format;')"/>"#]),
    // XSLT leaves open whether an attribute after a child is an error (§7.1.3), so none is copied there.
    ("tree nodes", &["%path;[not(count(. | ../@*) = count(../@*))]"]),
    ("name", &["k", "n:k", "z"]),
    ("sort", &["", r#"<xsl:sort select="%number;" data-type="number" order="%order;"/>%later sort;"#, r#"<xsl:sort select="local-name()" order="%order;"/>%later sort;"#]),
    // Deviation: for keys after the first, libxslt's `position()` is not that in the unsorted list (§10).
    ("later sort", &["", r#"<xsl:sort select="count(node())" data-type="number" order="%order;"/>%later sort;"#]),
    ("order", &["ascending", "descending"]),
    // §7.7 does not say how zero is formatted, so `any` always counts the current node.
    ("level", &[r#"level="single"%count;"#, r#"level="multiple"%count;"#, r#"level="any""#]),
    ("count", &["", r#" count="%name pattern;""#]),
    ("format", &["1", "01", "a", "I", "1.a", "(A-i)"]),
    ("decimal format", &["0.000", "#,##0.0##", "00.###", "0.0%", "0.000;(0.000)"]),
];
