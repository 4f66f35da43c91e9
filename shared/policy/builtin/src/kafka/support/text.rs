//! Texts of a configuration that have expressions about the connection.

use tidegate_expression::{Piece, Template};
use tidegate_policy::{ConfigError, KafkaConnection, Unbound};

/// A text that may be another one on each connection.
#[derive(Debug)]
pub(crate) struct ConnectionText {
    template: Template,
    member: String,
}

impl ConnectionText {
    /// Compiles the text of the member at `member`.
    pub(crate) fn compile(member: impl Into<String>, source: &str) -> Result<Self, ConfigError> {
        let member = member.into();
        let template = ConfigError::template(member.as_str(), source)?;
        Ok(Self { template, member })
    }

    /// The text, if it is the same on all connections.
    pub(crate) fn as_constant(&self) -> Option<&str> {
        self.template.as_literal()
    }

    /// The text of a connection.
    ///
    /// # Errors
    /// As [`ConnectionText::pieces`].
    pub(crate) fn of(&self, connection: &KafkaConnection) -> Result<String, Unbound> {
        let mut text = String::new();
        for piece in self.pieces(connection)? {
            match piece {
                Piece::Written(piece) => text.push_str(piece),
                Piece::Computed(piece) => text.push_str(&piece.unwrap_or_default()),
            }
        }
        Ok(text)
    }

    /// The text of a connection in parts.
    ///
    /// # Errors
    /// An expression fails or gives nothing: what is left of a name without it would be the name of something else.
    pub(crate) fn pieces(&self, connection: &KafkaConnection) -> Result<Vec<Piece<'_>>, Unbound> {
        let pieces = self.template.evaluate_pieces(connection);
        let pieces = pieces.map_err(|error| self.unusable(error.to_string(), "text"))?;
        let is_nothing = |piece: &Piece<'_>| match piece {
            Piece::Written(text) => text.is_empty(),
            Piece::Computed(text) => text.as_deref().unwrap_or_default().is_empty(),
        };
        if pieces.contains(&Piece::Computed(None)) || pieces.iter().all(is_nothing) {
            return Err(self.unusable("nothing", "text"));
        }
        Ok(pieces)
    }

    /// Says that the text of a connection cannot be used.
    pub(crate) fn unusable(&self, found: impl Into<String>, expected: &str) -> Unbound {
        Unbound::new(self.member.as_str(), found, expected)
    }
}
