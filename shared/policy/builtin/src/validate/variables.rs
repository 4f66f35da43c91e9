//! Finds expressions that compile but cannot mean what they say: unknown variables and properties, and expressions that are text.

use serde_json::Value;
use tidegate_expression::Template;
use tidegate_model::{
    Notice, NoticeCode,
    lenient::Lenient as _,
    lenient_structs,
    outline::{Outline, Part},
};
use tidegate_policy::{Keywords, PolicyKind as _};

use crate::validation::request_validation::RequestValidation;

const NOTICES_MAX: usize = 100;

/// A variable, and the names of its properties. With none, it can have any.
type Variable = (&'static str, &'static str);

const EVERYWHERE: &[Variable] = &[
    ("api", "id name version properties"),
    ("properties", ""),
    ("dictionaries", ""),
    ("secrets", ""),
    ("subscription", "id type metadata"),
    ("node", "id version tenant shardingTags zone"),
];
const HTTP: &[Variable] = &[
    (
        "request",
        "id transactionId uri path paths pathInfo pathInfos contextPath params pathParams headers method scheme host version \
         timestamp remoteAddress localAddress ssl content jsonContent xmlContent",
    ),
    ("response", "status headers content jsonContent xmlContent"),
    ("context", "attributes dictionaries"),
    (
        "message",
        "id correlationId timestamp sourceTimestamp contentLength error headers metadata attributes attributeNames content \
         jsonContent xmlContent",
    ),
    ("endpoints", ""),
];
const KAFKA: &[Variable] = &[
    ("context", ""),
    ("connection", ""),
    ("principal", ""),
    ("ssl", ""),
    ("client", "id softwareName softwareVersion"),
    (
        "message",
        "headers content value contentLength jsonContent jsonKey metadata key topic brokerTopic partition offset timestamp",
    ),
];
/// Those of response templates, and of single policies and resources.
const SPECIAL: &[Variable] = &[
    ("error", "statusCode key message"),
    ("parameters", ""),
    ("calloutResponse", "status headers content"),
    ("lambdaResponse", "status headers content"),
    ("upstreamResponse", "status headers content"),
    ("authResponse", ""),
    ("username", ""),
    ("password", ""),
    ("keyId", ""),
    ("group", ""),
    ("groupName", ""),
];

/// A variable, or one of its properties, that is newer than the oldest supported release.
#[derive(Clone, Copy, Debug)]
pub struct LaterVariable {
    /// The name of the variable.
    pub name: &'static str,
    /// `None` if the whole variable is new.
    pub property: Option<&'static str>,
    /// The feature level that introduced it.
    pub since: u32,
}

/// An older edge would compile an expression with one of these, and fail at each request.
pub const LATER_VARIABLES: &[LaterVariable] = &[];

/// The parts of a document that edges evaluate.
const PARTS: &[&str] = &[
    "flows",
    "steps",
    "plans",
    "endpointGroups",
    "resources",
    "responseTemplates",
    "analytics",
    "services",
];
const CONDITIONS: &[&str] = &[
    "condition",
    "messageCondition",
    "selectionRule",
    "assertion",
];
/// The `contentMediaType` of fields in which `{#` has another meaning.
const OTHER_LANGUAGES: &[&str] = &["text/x-groovy", "text/javascript", "text/x-freemarker"];

lenient_structs! {
    /// A step that validates requests.
    struct ValidationStep<'a> {
        rules: Vec<ValidationRule<'a>> = "configuration" / "rules",
    }

    struct ValidationRule<'a> {
        input: &'a str = "input",
        parameters: Vec<&'a str> = "constraint" / "parameters",
    }
}

/// Returns whether a step's policy has a field in another language.
fn has_other_language(step: &Value) -> bool {
    let Some(policy) = Part::of(step).policy.and_then(crate::registry::find) else {
        return false;
    };
    let schema = policy.schema();
    let mut fields = Keywords::of(&schema).properties.into_iter().flatten();
    fields.any(|(_, field)| OTHER_LANGUAGES.contains(&Keywords::of(field).media_type))
}

/// Returns the warnings about the expressions of an API, a shared policy group or the organisation, in canonical form.
#[must_use]
pub fn expression_notices(document: &Value) -> Vec<Notice> {
    let outline = Outline::of(document);
    let is_kafka = outline.kind == "native" || outline.api_type == "native";
    let mut checker = Checker {
        variables: expression_variables(is_kafka),
        is_kafka,
        notices: Vec::new(),
    };
    for part in PARTS {
        checker.value(&document[part], part, part);
    }
    checker.notices
}

/// Returns the variables of a Kafka API or of another, each with the names of its properties between spaces.
#[must_use]
pub fn expression_variables(is_kafka: bool) -> Vec<Variable> {
    [if is_kafka { KAFKA } else { HTTP }, EVERYWHERE, SPECIAL].concat()
}

struct Checker {
    variables: Vec<Variable>,
    is_kafka: bool,
    notices: Vec<Notice>,
}

impl Checker {
    fn value(&mut self, value: &Value, name: &str, path: &str) {
        match value {
            Value::String(text) if CONDITIONS.contains(&name) => self.condition(text.trim(), path),
            // A document in a resource is not evaluated, and can have Markdown's `{#anchor}`.
            Value::String(_) if name == "content" && path.starts_with("resources[") => {}
            Value::String(text) if name != "description" && text.contains('#') => {
                self.template(text, path)
            }
            Value::Array(items) => {
                for (index, item) in items.iter().enumerate() {
                    self.value(item, name, &format!("{path}[{index}]"));
                }
            }
            Value::Object(fields) if Part::of(value).is_enabled() => {
                let is_foreign = has_other_language(value);
                for (name, field) in fields
                    .iter()
                    .filter(|(name, _)| !is_foreign || *name != "configuration")
                {
                    self.value(field, name, &format!("{path}.{name}"));
                }
                if Part::of(value).policy == Some(RequestValidation::NAME) {
                    self.constant_inputs(value, path);
                }
            }
            _ => {}
        }
    }

    /// A blank input may stay: with a condition, it is the usual way to reject requests.
    fn constant_inputs(&mut self, step: &Value, path: &str) {
        let is_constant =
            |text: &str| Template::compile(text).is_ok_and(|template| template.is_literal());
        for (index, rule) in ValidationStep::of(step).rules.into_iter().enumerate() {
            if !rule.input.trim().is_empty()
                && !self.lacks_braces(rule.input)
                && is_constant(rule.input)
                && rule.parameters.into_iter().all(is_constant)
            {
                let path = format!("{path}.configuration.rules[{index}].input");
                let message =
                    "the input is plain text, so the rule has the same result for every request";
                let remedy = "Write an expression, such as `{#request.headers['X-Token'][0]}`.";
                self.push(Notice::new(NoticeCode::NeverMatches, path, message).with_remedy(remedy));
            }
        }
    }

    /// Returns whether a text begins by reading a part of a known variable.
    fn lacks_braces(&self, text: &str) -> bool {
        text.trim_start()
            .strip_prefix('#')
            .is_some_and(|expression| {
                let mut rests = self
                    .variables
                    .iter()
                    .filter_map(|(name, _)| expression.strip_prefix(*name));
                rests.any(|rest| rest.starts_with(['.', '[']) || rest.starts_with("?."))
            })
    }

    fn condition(&mut self, text: &str, path: &str) {
        let is_constant = ["", "true", "on", "yes", "1", "false", "off", "no", "0"]
            .iter()
            .any(|word| text.eq_ignore_ascii_case(word));
        if text.starts_with('#') {
            self.template(&format!("{{{text}}}"), path);
        } else if !is_constant
            && Template::compile(text).is_ok_and(|template| template.is_literal())
        {
            let message = "the condition is plain text, so it is never true; an expression is in braces, and begins with #, ( or T(, as in {(!…)}";
            self.add_text_condition(path, message);
        } else {
            self.condition_in_braces(text, path);
            self.template(text, path);
        }
    }

    fn condition_in_braces(&mut self, text: &str, path: &str) {
        let Ok(template) = Template::compile(text) else {
            return;
        };
        if template.is_mixed() {
            let message = "the condition has text outside its braces, so its value is a text and not true or false; put all of it inside one pair of braces";
            self.add_text_condition(path, message);
        }
        let is_of_flow = path.contains(".selectors[");
        let is_of_connection =
            self.is_kafka && path.ends_with(".condition") && !path.contains(".configuration");
        if (is_of_flow || is_of_connection) && template.mentions("message") {
            let message = "the condition is evaluated before there is a #message, so it fails; test messages in the `messageCondition` of a step in `publish` or `subscribe`";
            self.add(NoticeCode::UnknownVariable, path, message.to_owned());
        }
    }

    /// A syntax error is reported by the reader of the field.
    fn template(&mut self, text: &str, path: &str) {
        let Ok(template) = Template::compile(text) else {
            return;
        };
        // A filter or a condition may lack its braces.
        let is_condition = path.ends_with(".filter") || path.ends_with("Condition");
        let is_bare_filter = is_condition && text.trim_start().starts_with('#');
        let names_record = |text: &str| {
            ["#message.", "#message?", "#message["]
                .iter()
                .any(|start| text.contains(start))
        };
        if self.is_kafka
            && path.contains(".configuration")
            && !is_bare_filter
            && template.literals().any(names_record)
        {
            let message = "`#message` is plain text here, so all records get the same value; an expression begins with {#, {( or {T(, as in eu-{#message.key}";
            self.add(NoticeCode::NeverMatches, path, message.to_owned());
        } else if !is_condition && !path.ends_with("].name") && self.lacks_braces(text) {
            let message = "the value has no braces, so it is plain text and not an expression";
            let remedy = "Put the expression in braces, as in `{#request.headers['X-User'][0]}`.";
            self.push(Notice::new(NoticeCode::NeverMatches, path, message).with_remedy(remedy));
        }
        for (variable, property) in template.variables() {
            match self
                .variables
                .iter()
                .find(|(known, _)| *known == variable)
                .map(|(_, properties)| *properties)
            {
                None => {
                    let hint = hint(
                        "#",
                        variable,
                        self.variables.iter().map(|(known, _)| *known),
                    );
                    self.add(
                        NoticeCode::UnknownVariable,
                        path,
                        format!("unknown variable #{variable}, which is always null; {hint}"),
                    );
                }
                Some(known) => {
                    if let Some(property) = property.filter(|property| {
                        !known.is_empty() && known.split(' ').all(|name| name != *property)
                    }) {
                        let hint = hint("", property, known.split(' '));
                        self.add(
                            NoticeCode::UnknownProperty,
                            path,
                            format!("#{variable} has no property {property:?}; {hint}"),
                        );
                    }
                }
            }
        }
    }

    fn add(&mut self, code: NoticeCode, path: &str, message: String) {
        self.push(Notice::new(code, path, message));
    }

    fn add_text_condition(&mut self, path: &str, message: &str) {
        let notice = Notice::new(NoticeCode::NeverMatches, path, message);
        self.push(notice.with_remedy("Write the whole condition as one `{#…}`, or as `{(!#…)}` if it begins with a negation."));
    }

    fn push(&mut self, notice: Notice) {
        if self.notices.len() < NOTICES_MAX && !self.notices.contains(&notice) {
            self.notices.push(notice);
        }
    }
}

fn hint<'k>(prefix: &str, written: &str, known: impl Iterator<Item = &'k str>) -> String {
    // No known name is longer, and the distance takes quadratic time.
    let written = written.chars().take(32).collect::<String>().to_lowercase();
    let similarity = |name: &&str| strsim::jaro_winkler(&written, &name.to_lowercase());
    let nearest = known.max_by(|left, right| similarity(left).total_cmp(&similarity(right)));
    format!(
        "the nearest known name is {prefix}{}",
        nearest.unwrap_or_default()
    )
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use tidegate_expression::{Key, Lookup, Scope, Segment};

    use super::*;
    use crate::testing;

    fn messages(kind: &str, step: &Value) -> String {
        let notices = expression_notices(&json!({"type": kind, "flows": [{"request": [step]}]}));
        notices
            .iter()
            .map(|notice| format!("{}: {}", notice.path, notice.message))
            .collect::<Vec<_>>()
            .join("\n")
    }

    #[test]
    fn a_typo_gets_the_nearest_name() {
        for (condition, expected) in [
            (
                "{#reqest.method == 'GET'}",
                "flows[0].request[0].condition: unknown variable #reqest, which is always null; the nearest known name is #request",
            ),
            (
                "{#request.header[#api.id] != null}",
                "has no property \"header\"; the nearest known name is headers",
            ),
            (
                "{#context.attribute['a'].?[#this > 1].size() > 0}",
                "is attributes",
            ),
            ("request.method == 'GET'", "never true"),
            ("{request.method == 'GET'}", "never true"),
            ("#request.methd == 'GET'", "is method"),
            ("{#request.method} == 'GET'", "outside its braces"),
            ("!{#request.ssl == null}", "outside its braces"),
        ] {
            let found = messages("proxy", &json!({"condition": condition}));
            assert!(found.contains(expected), "{condition}: {found}");
        }
        let step = json!({"configuration": {"values": ["to {#client.id}"]}});
        assert!(
            messages("proxy", &step).starts_with(
                "flows[0].request[0].configuration.values[0]: unknown variable #client"
            )
        );
        assert_eq!(messages("native", &step), "");
        let step = json!({"condition": "{#message.key == 'a'}"});
        assert!(messages("native", &step).contains("before there is a #message"));
    }

    #[test]
    fn what_works_or_never_runs_has_no_warning() {
        for step in [
            json!({"condition": " TRUE ", "messageCondition": "", "description": "{#a}"}),
            json!({"condition": "{#request.jsonContent.any == #api.properties['any']}", "configuration": {"a": "{#calloutResponse.content}"}}),
            json!({"condition": "#request.method == 'GET'"}),
            json!({"condition": "{#a}", "enabled": false}),
            json!({"policy": "javascript", "configuration": {"script": "class A {#a}"}}),
        ] {
            assert_eq!(messages("proxy", &step), "", "{step}");
        }
    }

    #[test]
    fn the_known_properties_exist() {
        let exchange = testing::message_exchange(b"", &[]);
        for (variable, properties) in [EVERYWHERE, HTTP].concat() {
            for property in properties.split_whitespace() {
                let found = exchange.lookup(variable, &[Segment::Key(Key::new(property.into()))]);
                assert!(
                    !matches!(found, Lookup::NoProperty(_)),
                    "{variable}.{property}"
                );
            }
        }
    }
}
