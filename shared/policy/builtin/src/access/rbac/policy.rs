//! Compiles and runs the `rbac` policy.

use http::StatusCode;
use tidegate_expression::{Requirements, Value};
use tidegate_model::{Notice, NoticeCode};
use tidegate_policy::{
    ApiTypes, BodyUse, CallerUse, Check, CompileContext, Compiled, ConfigError, Declaration,
    Exchange, Failure, InlinePolicy, Outcome, Phase, Placement, PolicyKind, Protection, StepReport,
};

use super::config::RbacConfig;

/// Attribute that holds the roles of the user.
const ATTRIBUTE: &str = "user.roles";

/// The `rbac` policy.
#[derive(Debug)]
pub struct Rbac;

impl PolicyKind for Rbac {
    const NAME: &'static str = "rbac";
    const DECLARATION: Declaration = Declaration {
        api_types: ApiTypes::Http,
        phases: &[Phase::Request],
        body: BodyUse::Streams,
        protection: Protection::Access,
        caller: CallerUse::NeedsUser,
    };
    const CHECKS: &'static [Check<Self::Config>] = &[Check::Placement(check_placement)];
    type Config = RbacConfig;

    fn compile(config: Self::Config, _ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        let policy = RoleCheck {
            roles: config.roles.into(),
            is_strict: config.strict.unwrap_or(true),
        };
        Ok(Compiled::inline(policy, Requirements::NONE))
    }
}

fn check_placement(config: &RbacConfig, _: &Placement<'_>, report: &mut StepReport) {
    if config.roles.is_empty() {
        let message = "no role is required, so even a user with an empty list of roles passes";
        let notice = Notice::new(NoticeCode::NoEffect, "configuration.roles", message);
        report.notices.push(notice.with_remedy("List the roles."));
    }
}

#[derive(Debug)]
struct RoleCheck {
    roles: Box<[String]>,
    is_strict: bool,
}

impl RoleCheck {
    fn accepts(&self, granted: &[String]) -> bool {
        let mut has = self.roles.iter().map(|role| granted.contains(role));
        if self.is_strict {
            has.all(|granted| granted)
        } else {
            has.any(|granted| granted)
        }
    }
}

impl InlinePolicy for RoleCheck {
    fn on_request(&self, exchange: &mut Exchange) -> Outcome {
        let granted = match exchange.attribute(ATTRIBUTE) {
            Value::Null => {
                return reject(
                    StatusCode::FORBIDDEN,
                    "RBAC_NO_USER_ROLE",
                    "There is no user role associated to the current request.",
                );
            }
            _ if self.roles.is_empty() => return Outcome::Continue,
            Value::List(roles) => roles
                .iter()
                .filter_map(|role| role.to_text().map(|text| text.as_str().to_owned()))
                .collect(),
            Value::Text(text) => parse_roles(&text),
            _ => {
                return reject(
                    StatusCode::BAD_REQUEST,
                    "RBAC_INVALID_USER_ROLES",
                    "User roles are not valid.",
                );
            }
        };
        if self.accepts(&granted) {
            return Outcome::Continue;
        }
        reject(
            StatusCode::FORBIDDEN,
            "RBAC_FORBIDDEN",
            "User is not allowed to access this route.",
        )
    }
}

/// Parses a JSON array of strings, or else words separated by whitespace or commas.
fn parse_roles(text: &str) -> Vec<String> {
    serde_json::from_str(text).unwrap_or_else(|_error| {
        text.split(|character: char| character.is_whitespace() || character == ',')
            .filter(|word| !word.is_empty())
            .map(str::to_owned)
            .collect()
    })
}

fn reject(status: StatusCode, key: &'static str, message: &'static str) -> Outcome {
    Outcome::fail(Failure::new(status).with_key(key).with_message(message))
}
