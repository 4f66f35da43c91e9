//! Warns of passwords that look like a hash, but are compared as text.

use tidegate_model::{Notice, NoticeCode};
use tidegate_policies::normalized;

use crate::lint::Lint;

const INLINE_USERS: &str = "auth-provider-inline-resource";
/// How the hashes of `htpasswd` and `crypt` begin.
const PREFIXES: [&str; 9] = [
    "$2a$", "$2b$", "$2y$", "$apr1$", "$argon2", "$1$", "$5$", "$6$", "{SHA}",
];

pub(crate) fn check(lint: &mut Lint<'_>) {
    let (api, notices) = (lint.api, &mut lint.notices);
    let resources = api.resources.iter().enumerate();
    for (index, resource) in resources.filter(|(_, one)| one.enabled && one.kind == INLINE_USERS) {
        let configuration = normalized(&resource.configuration).unwrap_or_default();
        let users = configuration
            .get("users")
            .and_then(|users| users.as_array());
        for (position, user) in users.into_iter().flatten().enumerate() {
            let password = user.get("password").and_then(|password| password.as_str());
            if password.is_some_and(|text| PREFIXES.iter().any(|prefix| text.starts_with(prefix))) {
                let path = format!("resources[{index}].configuration.users[{position}].password");
                let message = "this text itself is the password: edges do not check hashes";
                let remedy = "Refer to a secret, as in `{#secrets.get('/files/users:ada')}`.";
                notices
                    .push(Notice::new(NoticeCode::NeverMatches, path, message).with_remedy(remedy));
            }
        }
    }
}
