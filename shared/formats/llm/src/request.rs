//! A call of a model, and the most tokens that it can use.

use serde_json::{Value, json};
use tidegate_json::{AmbiguousName, BodyError, RawObject};

use crate::{Operation, input::Unbounded};

/// The fields that limit the output. A server that knows several may obey any, and `n_predict` is llama.cpp's.
const OUTPUT_LIMITS: [&str; 4] = [
    "max_tokens",
    "max_completion_tokens",
    "max_output_tokens",
    "n_predict",
];
/// The fields that ask for several outputs.
const CHOICES: [&str; 3] = ["n", "n_cmpl", "best_of"];
/// The fields with which the provider adds input of its own.
const EXTERNAL_INPUT: [&str; 6] = [
    "previous_response_id",
    "conversation",
    "prompt",
    "web_search_options",
    "mcp_servers",
    "container",
];
/// The most that providers add to a prompt to explain tools or an output format.
const TOOL_PROMPT_TOKENS: u64 = 1024;

/// Why a request cannot be forwarded. The text quotes nothing of the request.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum RequestError {
    /// The body is not an unambiguous JSON object.
    #[error(transparent)]
    Body(#[from] BodyError),
    /// A field is ambiguous.
    #[error("The field {0}")]
    Ambiguous(#[from] AmbiguousName),
    /// A field has the wrong value.
    #[error("The field `{0}` must be {1}")]
    Field(&'static str, &'static str),
}

/// What a budget assumes where a request gives no bound.
#[derive(Clone, Copy, Debug)]
pub struct Assumptions {
    /// The limit on the output of a request that has none.
    pub output_tokens: u64,
    /// The tokens of each part of the input that is not text.
    pub unbounded_tokens: u64,
    /// The tokens that the provider's template adds to a prompt.
    pub overhead_tokens: u64,
}

impl Assumptions {
    /// Returns what suits two budgets at once.
    #[must_use]
    pub fn strictest(self, other: Self) -> Self {
        Self {
            output_tokens: self.output_tokens.min(other.output_tokens),
            unbounded_tokens: self.unbounded_tokens.max(other.unbounded_tokens),
            overhead_tokens: self.overhead_tokens.max(other.overhead_tokens),
        }
    }
}

/// A request whose output is limited.
#[derive(Debug)]
pub struct Bounded {
    /// What the provider gets.
    pub body: String,
    /// The most tokens that it can use.
    pub tokens: u64,
}

/// A parsed call.
#[derive(Debug)]
pub struct Request {
    /// What it calls.
    pub operation: Operation,
    /// The name of its model.
    pub model: String,
    /// Whether the gateway has asked for a last chunk with the usage, which the client does not expect.
    pub hides_usage: bool,
    /// What the provider gets if there is no budget.
    pub body: String,
    limits: Vec<(&'static str, u64)>,
    choices: u64,
    /// The bound on its input, without what has to be assumed.
    input_tokens: u64,
    unbounded_parts: u64,
}

impl Request {
    /// Parses a body, and makes a streamed chat report its usage.
    ///
    /// # Errors
    /// The body lacks a model, or a field that decides its cost is invalid.
    pub fn parse(operation: Operation, body: &[u8]) -> Result<Self, RequestError> {
        let object = RawObject::parse_body(body)?;
        let model = object
            .text("model")?
            .ok_or(RequestError::Field("model", "a string"))?;
        let mut unbounded = Unbounded::default();
        for field in ["messages", "input", "system"] {
            unbounded.add_content(&value(&object, field)?);
        }
        unbounded.add_tools(&value(&object, "tools")?);
        unbounded.parts += count_present(&object, &EXTERNAL_INPUT)?;
        let has_tools = count_present(
            &object,
            &["tools", "functions", "output_config", "output_format"],
        )? > 0;

        let options = value(&object, "stream_options")?;
        let hides_usage = operation == Operation::Chat
            && object.raw("stream")? == Some("true")
            && options["include_usage"] != true;
        let mut text = object.to_text(|name, value| {
            (hides_usage && name == "stream_options")
                || (value == "null" && OUTPUT_LIMITS.contains(&name))
        });
        let input_tokens = text.len().saturating_sub(unbounded.media_bytes) as u64
            + u64::from(has_tools) * TOOL_PROMPT_TOKENS;
        if hides_usage {
            let mut options = options.as_object().cloned().unwrap_or_default();
            options.insert("include_usage".to_owned(), json!(true));
            append(&mut text, "stream_options", &options.into());
        }
        let choices = numbers(&object, &CHOICES)?
            .into_iter()
            .map(|(_, count)| count)
            .max()
            .unwrap_or(1);
        Ok(Self {
            operation,
            model,
            hides_usage,
            body: text,
            limits: numbers(&object, &OUTPUT_LIMITS)?,
            choices,
            input_tokens,
            unbounded_parts: unbounded.parts,
        })
    }

    /// Limits the output in a field that the provider obeys. OpenAI's newer models reject `max_tokens`, which is the
    /// only limit of a chat that all other servers know.
    #[must_use]
    pub fn bounded(&self, assumed: Assumptions, is_openai: bool) -> Bounded {
        let obeyed: &[&str] = match self.operation {
            Operation::Chat if is_openai => &["max_completion_tokens", "max_tokens"],
            Operation::Chat | Operation::Messages => &["max_tokens"],
            Operation::Responses => &["max_output_tokens"],
            Operation::Embeddings => &[],
        };
        let (mut body, mut output) = (self.body.clone(), 0);
        if let Some(field) = obeyed.first() {
            output = self
                .limits
                .iter()
                .map(|(_, limit)| *limit)
                .max()
                .unwrap_or(assumed.output_tokens);
            if !self.limits.iter().any(|(name, _)| obeyed.contains(name)) {
                append(&mut body, field, &output.into());
            }
        }
        let parts = [
            self.input_tokens,
            assumed.overhead_tokens,
            self.unbounded_parts
                .saturating_mul(assumed.unbounded_tokens),
        ];
        let prompts = if self.reports_whole_usage(is_openai) {
            1
        } else {
            self.choices
        };
        let input = parts
            .into_iter()
            .fold(0, u64::saturating_add)
            .saturating_mul(prompts);
        Bounded {
            body,
            tokens: input.saturating_add(output.saturating_mul(self.choices)),
        }
    }

    /// Returns whether the response will count all choices. llama.cpp reads the prompt for each, and reports one.
    #[must_use]
    pub fn reports_whole_usage(&self, is_openai: bool) -> bool {
        is_openai || self.choices == 1
    }
}

/// Adds a member to the text of an object that has others.
fn append(object: &mut String, name: &str, value: &Value) {
    object.pop();
    object.push_str(&format!(",\"{name}\":{value}}}"));
}

fn value(object: &RawObject<'_>, field: &'static str) -> Result<Value, RequestError> {
    let parsed = serde_json::from_str(object.raw(field)?.unwrap_or("null"));
    parsed.map_err(|_invalid| RequestError::Field(field, "valid Unicode, with finite numbers"))
}

fn count_present(object: &RawObject<'_>, fields: &[&'static str]) -> Result<u64, AmbiguousName> {
    fields
        .iter()
        .map(|field| Ok(u64::from(object.raw(field)?.is_some())))
        .sum()
}

/// Returns the fields that are present. Some servers take 0 and -1 for "no limit".
fn numbers(
    object: &RawObject<'_>,
    fields: &[&'static str],
) -> Result<Vec<(&'static str, u64)>, RequestError> {
    let mut present = Vec::new();
    for field in fields {
        if let Some(text) = object.raw(field)? {
            let number = text
                .parse::<i32>()
                .ok()
                .and_then(|number| u64::try_from(number).ok())
                .filter(|number| *number > 0);
            present.push((
                *field,
                number.ok_or(RequestError::Field(
                    field,
                    "an integer from 1 to 2147483647",
                ))?,
            ));
        }
    }
    Ok(present)
}
