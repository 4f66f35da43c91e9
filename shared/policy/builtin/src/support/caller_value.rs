//! Values that say who the caller is. An endpoint trusts them, so a client must not be able to supply its own.

use tidegate_expression::{Condition, Template};
use tidegate_policy::Query;

/// Maximum steps and names that one check searches, so that a huge definition does not take quadratic time.
pub(crate) const SEARCHED_MAX: usize = 512;

/// What the expressions for the claims, the user, the subscription and the client's certificate contain.
const IDENTITY_MARKS: [&str; 15] = [
    ".claims",
    ".payload",
    "'user",
    "\"user",
    ".user",
    "'application'",
    "'plan'",
    "'oauth.",
    "#subscription",
    "#request.ssl",
    "#principal",
    "#ssl",
    ".principal",
    "#context.ssl",
    "#connection.ssl",
];

/// The variables that describe the caller. Only Kafka APIs have the last two.
const CALLER_VARIABLES: [&str; 4] = ["context", "subscription", "principal", "ssl"];

/// How much a value says about the caller.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CallerValue {
    /// It is constant, or comes from the request.
    None,
    /// It reads attributes, in which an earlier step may have put anything.
    Attribute,
    /// It reads what the gateway has verified.
    Identity,
}

impl CallerValue {
    /// Judges the `template` that was compiled from `source`.
    pub(crate) fn of(template: &Template, source: &str) -> Self {
        if !reads_caller(template) {
            Self::None
        } else if IDENTITY_MARKS.iter().any(|mark| source.contains(*mark)) {
            Self::Identity
        } else {
            Self::Attribute
        }
    }

    /// Returns whether the client's own value must go although `condition` has skipped the step. Any other attribute
    /// may be a mere default for that value, unless the condition depends on the caller too.
    pub(crate) fn is_reserved(self, condition: &Condition) -> bool {
        match self {
            Self::None => false,
            Self::Attribute => CALLER_VARIABLES.iter().any(|name| condition.mentions(name)),
            Self::Identity => true,
        }
    }
}

/// Whether a template reads attributes, which hold the claims, or the subscription, or the client's certificate.
pub(crate) fn reads_caller(template: &Template) -> bool {
    CALLER_VARIABLES.iter().any(|name| template.mentions(name))
        || template.variables().any(|read| {
            matches!(
                read,
                ("request", Some("ssl"))
                    | ("message", Some("attributes"))
                    | ("connection", Some("attributes" | "principal" | "ssl"))
            )
        })
}

/// Removes the client's values for the parameters of `url`, to which `query` will be joined.
pub(crate) fn remove_parameters_of(url: &str, query: &mut Query) {
    let of_url = Query::new(url.split_once('?').map(|(_, text)| text));
    for parameter in of_url.parameters() {
        query.remove_received(&parameter.name);
    }
}
