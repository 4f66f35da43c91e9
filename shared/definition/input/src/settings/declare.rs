//! Declares the settings of a program: each in one place, with its flag, variable, key, default and rules.

/// What else is true of a setting whose value is a `T`.
#[derive(Debug)]
pub enum Rule<T> {
    /// Its value is comma-separated, so a file may write it as an array.
    List,
    /// A value must pass the test. The text says what is expected.
    Require(fn(&T) -> bool, &'static str),
    /// A value that passes the test holds a secret, and is not printed.
    Secret(fn(&T) -> bool),
}

/// A value that a [`Rule::Require`] rejects.
#[derive(Debug, PartialEq, Eq)]
pub struct InvalidSetting {
    /// The key of the setting.
    pub name: &'static str,
    /// The value, as it was given.
    pub value: String,
    /// What the rule expects.
    pub expected: &'static str,
}

/// What the rules say about the values of all settings.
#[derive(Debug, Default)]
pub struct Inspection {
    /// The keys of lists, for [`parse_settings`](crate::parse_settings).
    pub lists: Vec<&'static str>,
    /// The keys whose values are secret.
    pub secrets: Vec<&'static str>,
    /// The first value that is rejected.
    pub invalid: Option<InvalidSetting>,
}

impl Inspection {
    #[doc(hidden)]
    pub fn add<T: ToString>(&mut self, name: &'static str, value: Option<&T>, rules: &[Rule<T>]) {
        for rule in rules {
            match (rule, value) {
                (Rule::List, _) => self.lists.push(name),
                (Rule::Secret(is_secret), Some(value)) if is_secret(value) => {
                    self.secrets.push(name)
                }
                (Rule::Require(is_valid, expected), Some(value)) if !is_valid(value) => {
                    self.invalid.get_or_insert(InvalidSetting {
                        name,
                        value: value.to_string(),
                        expected,
                    });
                }
                _ => {}
            }
        }
    }
}

/// Returns the bytes of a field's name as those of its key.
#[doc(hidden)]
#[must_use]
pub const fn kebab_case<const N: usize>(field: &str) -> [u8; N] {
    let (mut key, mut at) = ([b'-'; N], 0);
    while at < N {
        if field.as_bytes()[at] != b'_' {
            key[at] = field.as_bytes()[at];
        }
        at += 1;
    }
    key
}

/// Defines a struct of settings. Each is written as `name: Type = default => [rules];`, where the default and the
/// [`Rule`]s are optional. A default can read other settings through the name after `as`.
///
/// Every field is an `Option`. The struct gets `or`, `with_defaults`, `inspect`, and for each default a method of the
/// field's name that returns the value in effect.
#[macro_export]
macro_rules! settings {
    (
        $(#[$meta:meta])*
        struct $name:ident as $this:ident {
            $($(#[$attribute:meta])* $field:ident: $type:ty $(= $default:expr)? $(=> [$($rule:expr),+])?;)*
        }
    ) => {
        $(#[$meta])*
        pub(crate) struct $name {
            $($(#[$attribute])* pub(crate) $field: Option<$type>,)*
        }

        impl $name {
            /// Fills the settings that are unset from `fallback`.
            pub(crate) fn or(self, fallback: Self) -> Self {
                Self { $($field: self.$field.or(fallback.$field),)* }
            }

            /// Fills the settings that are unset with their defaults.
            pub(crate) fn with_defaults(&self) -> Self {
                let mut filled = self.clone();
                $($(filled.$field = $crate::settings!(@some self.$field(), $default);)?)*
                filled
            }

            /// Applies the rules of all settings.
            pub(crate) fn inspect(&self) -> $crate::Inspection {
                let mut inspection = $crate::Inspection::default();
                $($(inspection.add($crate::settings!(@key $field), self.$field.as_ref(), &[$($rule),+]);)?)*
                inspection
            }

            $($(
                pub(crate) fn $field(&self) -> $type {
                    let $this = self;
                    $this.$field.clone().unwrap_or_else(|| $default)
                }
            )?)*
        }
    };
    (@some $value:expr, $default:expr) => {
        Some($value)
    };
    (@key $field:ident) => {{
        const KEY: &[u8] = &$crate::kebab_case::<{ stringify!($field).len() }>(stringify!($field));
        str::from_utf8(KEY).unwrap_or_default()
    }};
}

#[cfg(test)]
mod tests {
    use super::{
        Rule::{List, Require, Secret},
        *,
    };

    settings! {
        #[derive(Clone, Debug, Default, PartialEq)]
        struct Settings as settings {
            worker_count: u32 = 2 => [Require(|count| *count > 0, "at least 1")];
            queue_size: u32 = settings.worker_count() * 10;
            proxy_urls: String => [List, Secret(|urls| urls.contains('@'))];
        }
    }

    #[test]
    fn a_value_wins_over_its_fallback_and_that_over_the_default() {
        let workers = |count| Settings {
            worker_count: count,
            ..Settings::default()
        };
        assert_eq!(workers(Some(3)).or(workers(Some(4))).queue_size(), 30);
        assert_eq!(workers(None).or(workers(Some(4))).queue_size(), 40);
        let filled = Settings {
            queue_size: Some(20),
            ..workers(Some(2))
        };
        assert_eq!(workers(None).with_defaults(), filled);
    }

    #[test]
    fn rules_are_reported_by_key() {
        let given = Settings {
            worker_count: Some(0),
            queue_size: None,
            proxy_urls: Some("me@proxy".to_owned()),
        };
        let Inspection {
            lists,
            secrets,
            invalid,
        } = given.inspect();
        assert_eq!((lists, secrets), (vec!["proxy-urls"], vec!["proxy-urls"]));
        assert_eq!(
            invalid,
            Some(InvalidSetting {
                name: "worker-count",
                value: "0".to_owned(),
                expected: "at least 1"
            })
        );
        assert!(Settings::default().inspect().secrets.is_empty());
    }
}
