//! The routes that an LLM API serves.

use crate::format::Format;

/// A call that names a model.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Operation {
    /// OpenAI's `chat/completions`.
    Chat,
    /// OpenAI's `responses`.
    Responses,
    /// OpenAI's `embeddings`.
    Embeddings,
    /// Anthropic's `messages`.
    Messages,
    /// OpenAI's `responses/compact`.
    Compact,
    /// Anthropic's `messages/count_tokens`.
    CountTokens,
    /// OpenAI's `responses/input_tokens`.
    InputTokens,
}

impl Operation {
    /// Returns whether a provider charges for its tokens.
    #[must_use]
    pub fn is_billed(self) -> bool {
        !matches!(self, Self::CountTokens | Self::InputTokens)
    }

    /// Returns whose API it belongs to.
    #[must_use]
    pub fn format(self) -> Format {
        match self {
            Self::Messages | Self::CountTokens => Format::Anthropic,
            Self::Chat | Self::Responses | Self::Embeddings | Self::Compact | Self::InputTokens => {
                Format::OpenAi
            }
        }
    }
}

/// What a request asks for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Route<'a> {
    /// A call of a model.
    Call(Operation),
    /// The list of models.
    Models,
    /// One model, whose name is percent-encoded.
    Model(&'a str),
    /// A response that the provider has stored.
    Stored {
        /// Its ID, as it stands in the path.
        id: &'a str,
        /// What follows the ID: nothing, `/cancel` or `/input_items`.
        suffix: &'static str,
    },
}

impl<'a> Route<'a> {
    /// Reads a path below the base URL, which may or may not have the version.
    #[must_use]
    pub fn parse(method: &str, path: &'a str) -> Option<Self> {
        Some(match (method, path.trim_prefix("/v1")) {
            ("POST", "/chat/completions") => Self::Call(Operation::Chat),
            ("POST", "/responses") => Self::Call(Operation::Responses),
            ("POST", "/embeddings") => Self::Call(Operation::Embeddings),
            ("POST", "/messages") => Self::Call(Operation::Messages),
            ("POST", "/responses/compact") => Self::Call(Operation::Compact),
            ("POST", "/responses/input_tokens") => Self::Call(Operation::InputTokens),
            ("POST", "/messages/count_tokens") => Self::Call(Operation::CountTokens),
            ("GET", "/models") => Self::Models,
            (_, path) => match path.strip_prefix("/models/") {
                Some(name) if method == "GET" => Self::Model(name),
                _ => Self::stored(method, path.strip_prefix("/responses/")?)?,
            },
        })
    }

    fn stored(method: &str, path: &'a str) -> Option<Self> {
        let (id, rest) = path.split_at(path.find('/').unwrap_or(path.len()));
        let suffix = match (method, rest) {
            ("GET" | "DELETE", "") => "",
            ("POST", "/cancel") => "/cancel",
            ("GET", "/input_items") => "/input_items",
            _ => return None,
        };
        (!id.is_empty()).then_some(Self::Stored { id, suffix })
    }
}
