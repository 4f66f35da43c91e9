//! The kinds of document to which a rule can be confined.

use tidegate_model::api::ApiKind;

use crate::value::Value;

type Detector = fn(&Value) -> bool;

/// The names of each format, without punctuation and in lower case.
const FORMATS: &[(&[&str], Detector)] = &[
    (&["oas2"], |root| has_version(root, "swagger", "2")),
    (&["oas3"], |root| has_version(root, "openapi", "3")),
    (&["oas30"], |root| has_version(root, "openapi", "3.0")),
    (&["oas31"], |root| has_version(root, "openapi", "3.1")),
    (&["oas32"], |root| has_version(root, "openapi", "3.2")),
    (&["aas2", "asyncapi2"], |root| is_asyncapi(root, "2")),
    (&["aas20"], |root| is_asyncapi(root, "2.0")),
    (&["aas21"], |root| is_asyncapi(root, "2.1")),
    (&["aas22"], |root| is_asyncapi(root, "2.2")),
    (&["aas23"], |root| is_asyncapi(root, "2.3")),
    (&["aas24"], |root| is_asyncapi(root, "2.4")),
    (&["aas25"], |root| is_asyncapi(root, "2.5")),
    (&["aas26"], |root| is_asyncapi(root, "2.6")),
    (&["aas3", "asyncapi3"], |root| is_asyncapi(root, "3")),
    (&["aas30"], |root| is_asyncapi(root, "3.0")),
    (&["aas31"], |root| is_asyncapi(root, "3.1")),
    (&["arazzo10", "arazzo1"], |root| {
        has_version(root, "arazzo", "1.0")
    }),
    (&["jsonschema"], |root| is_json_schema(root, "")),
    (&["jsonschemaloose"], |root| {
        is_json_schema(root, "") || looks_like_json_schema(root)
    }),
    (&["jsonschemadraft4"], |root| {
        is_json_schema(root, "draft-04")
    }),
    (&["jsonschemadraft6"], |root| {
        is_json_schema(root, "draft-06")
    }),
    (&["jsonschemadraft7"], |root| {
        is_json_schema(root, "draft-07")
    }),
    (&["jsonschemadraft201909", "jsonschema201909"], |root| {
        is_json_schema(root, "draft/2019-09")
    }),
    (&["jsonschemadraft202012", "jsonschema202012"], |root| {
        is_json_schema(root, "draft/2020-12")
    }),
    (&["graviteev4proxy"], |root| {
        api_kind(root).is_some_and(ApiKind::is_proxy)
    }),
    (&["graviteev4message"], |root| {
        api_kind(root) == Some(ApiKind::Message)
    }),
    (&["graviteev4native"], |root| {
        api_kind(root) == Some(ApiKind::Native)
    }),
    // Accepted for Gravitee's rulesets. Tidegate has no such APIs.
    (&["graviteefederated"], |_| false),
];

/// A set of formats.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Formats(u32);

impl Formats {
    pub(crate) fn named(name: &str) -> Option<Self> {
        let name = name.replace(['.', '_', '-'], "").to_ascii_lowercase();
        FORMATS
            .iter()
            .position(|(names, _)| names.contains(&&*name))
            .map(|position| Self(1 << position))
    }

    pub(crate) fn detect(root: &Value) -> Self {
        Self(
            (0..FORMATS.len())
                .filter(|position| FORMATS[*position].1(root))
                .map(|position| 1 << position)
                .sum(),
        )
    }

    pub(crate) fn has(self, name: &str) -> bool {
        self.names().any(|known| known == name)
    }

    /// Like [`Formats::has`], for a name as rulesets write it.
    pub(crate) fn includes(self, written: &str) -> bool {
        Self::named(written).is_some_and(|format| !self.intersection(format).is_empty())
    }

    pub(crate) fn names(self) -> impl Iterator<Item = &'static str> {
        (0..FORMATS.len())
            .filter(move |position| self.0 >> position & 1 == 1)
            .map(|position| FORMATS[position].0[0])
    }

    pub(crate) fn union(self, other: Self) -> Self {
        Self(self.0 | other.0)
    }

    pub(crate) fn intersection(self, other: Self) -> Self {
        Self(self.0 & other.0)
    }

    pub(crate) fn is_empty(self) -> bool {
        self.0 == 0
    }
}

fn has_version(root: &Value, field: &str, prefix: &str) -> bool {
    let version = root.get(field).map(Value::to_text).unwrap_or_default();
    version.strip_prefix(prefix).is_some_and(|rest| {
        let is_number =
            |patch: &str| !prefix.contains('.') || patch.bytes().all(|byte| byte.is_ascii_digit());
        rest.is_empty() || rest.strip_prefix('.').is_some_and(is_number)
    })
}

fn is_asyncapi(root: &Value, prefix: &str) -> bool {
    let has_three_numbers = |version: &str| {
        version
            .split('.')
            .map(|part| part.parse::<u32>().is_ok())
            .eq([true; 3])
    };
    has_version(root, "asyncapi", prefix)
        && (prefix.contains('.') || root.text("asyncapi").is_some_and(has_three_numbers))
}

fn is_json_schema(root: &Value, draft: &str) -> bool {
    root.text("$schema")
        .is_some_and(|uri| uri.contains(&format!("//json-schema.org/{draft}")))
}

fn looks_like_json_schema(root: &Value) -> bool {
    const TYPES: [&str; 7] = [
        "array", "boolean", "integer", "null", "number", "object", "string",
    ];
    let is_type = |value: &Value| value.as_str().is_some_and(|name| TYPES.contains(&name));
    let is_container = |key: &&str| root.get(key).and_then(Value::address).is_some();
    root.get("type").is_some_and(|types| {
        types
            .as_array()
            .map_or_else(|| is_type(types), |all| all.iter().all(is_type))
    }) || root.get("enum").and_then(Value::as_array).is_some()
        || ["allOf", "oneOf", "anyOf", "not", "if"]
            .iter()
            .any(is_container)
}

pub(crate) fn api_kind(root: &Value) -> Option<ApiKind> {
    let api = root.get("api").filter(|api| api.has("definitionVersion"));
    ApiKind::parse(api?.text("type")?)
}
