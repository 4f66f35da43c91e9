//! Configuration strings with expressions on the connection.

use tidegate_expression::{Piece, Template};
use tidegate_policy::{BindError, ConfigError, KafkaConnection};

/// A string that may differ per connection.
#[derive(Debug)]
pub(crate) struct ConnectionText {
    template: Template,
    field: String,
}

impl ConnectionText {
    /// Compiles the text of the configuration field at path `field`.
    pub(crate) fn compile(field: impl Into<String>, source: &str) -> Result<Self, ConfigError> {
        let field = field.into();
        let template = ConfigError::template(field.as_str(), source)?;
        Ok(Self { template, field })
    }

    /// The text, if it is the same on all connections.
    pub(crate) fn as_constant(&self) -> Option<&str> {
        self.template.as_literal()
    }

    /// Evaluates the text for a connection.
    ///
    /// # Errors
    /// As [`ConnectionText::pieces`].
    pub(crate) fn evaluate(&self, connection: &KafkaConnection) -> Result<String, BindError> {
        let mut text = String::new();
        for piece in self.pieces(connection)? {
            match piece {
                Piece::Literal(piece) => text.push_str(piece),
                Piece::Computed(piece) => text.push_str(&piece.unwrap_or_default()),
            }
        }
        Ok(text)
    }

    /// Evaluates the text for a connection, as literal and computed pieces.
    ///
    /// # Errors
    /// An expression fails or yields nothing: without it, the rest would name another resource.
    pub(crate) fn pieces(&self, connection: &KafkaConnection) -> Result<Vec<Piece<'_>>, BindError> {
        let pieces = self.template.evaluate_pieces(connection);
        let pieces = pieces.map_err(|error| self.unusable(error.to_string(), "text"))?;
        let is_empty = |piece: &Piece<'_>| match piece {
            Piece::Literal(text) => text.is_empty(),
            Piece::Computed(text) => text.as_deref().unwrap_or_default().is_empty(),
        };
        if pieces.contains(&Piece::Computed(None)) || pieces.iter().all(is_empty) {
            return Err(self.unusable("nothing", "text"));
        }
        Ok(pieces)
    }

    /// Builds the error for an unusable value.
    pub(crate) fn unusable(&self, found: impl Into<String>, expected: &str) -> BindError {
        BindError::new(self.field.as_str(), found, expected)
    }
}
