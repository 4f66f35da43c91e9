//! The macro that turns a table of codes into an enum.

/// Declares an enum from sections of `Variant = "TEXT": "meaning" => "remedy"`.
macro_rules! codes {
    (
        $(#[$attribute:meta])*
        pub enum $name:ident;
        $($heading:literal { $($variant:ident = $text:literal: $meaning:literal => $remedy:literal,)+ })+
    ) => {
        $(#[$attribute])*
        #[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
        pub enum $name {
            $($(#[doc = $meaning] $variant,)+)+
        }

        impl $name {
            /// The tables of the reference page, in Markdown.
            pub const REFERENCE: &'static str = concat!($(
                "\n## ", $heading, "\n\n| Code | Meaning | Remedy |\n| --- | --- | --- |\n",
                $("| `", $text, "` | ", $meaning, " | ", $remedy, " |\n",)+
            )+);

            /// Returns the text that clients receive.
            #[must_use]
            pub const fn as_str(self) -> &'static str {
                match self {
                    $($(Self::$variant => $text,)+)+
                }
            }

            /// Returns the general meaning, as a sentence.
            #[must_use]
            pub const fn meaning(self) -> &'static str {
                match self {
                    $($(Self::$variant => $meaning,)+)+
                }
            }

            /// Returns the general remedy, as a sentence.
            #[must_use]
            pub const fn remedy(self) -> &'static str {
                match self {
                    $($(Self::$variant => $remedy,)+)+
                }
            }

            /// Returns the code with this text, or `None` if this release does not know it.
            #[must_use]
            pub fn parse(text: &str) -> Option<Self> {
                match text {
                    $($($text => Some(Self::$variant),)+)+
                    _ => None,
                }
            }
        }

        impl std::fmt::Display for $name {
            fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                formatter.write_str(self.as_str())
            }
        }
    };
}

pub(super) use codes;
