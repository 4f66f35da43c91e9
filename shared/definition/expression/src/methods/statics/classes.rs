//! The allowed classes and the lookup of their static members.

use super::member::Function;
use super::other_classes::OTHERS;
use super::{codecs, collections, formats, math, numbers};
use crate::methods::{dates, decimals};

/// Allowed classes and their packages. `java.lang` classes may be unqualified.
const CLASSES: &[(&str, &str)] = &[
    ("java.lang.", "Boolean"),
    ("java.lang.", "Double"),
    ("java.lang.", "Float"),
    ("java.lang.", "Integer"),
    ("java.lang.", "Long"),
    ("java.lang.", "Math"),
    ("java.lang.", "Short"),
    ("java.lang.", "String"),
    ("java.lang.", "System"),
    ("java.math.", "BigDecimal"),
    ("java.math.", "RoundingMode"),
    ("java.net.", "URLDecoder"),
    ("java.net.", "URLEncoder"),
    ("java.nio.charset.", "StandardCharsets"),
    ("java.text.", "DecimalFormat"),
    ("java.text.", "MessageFormat"),
    ("java.text.", "NumberFormat"),
    ("java.text.", "SimpleDateFormat"),
    ("java.time.", "DayOfWeek"),
    ("java.time.", "Instant"),
    ("java.time.", "LocalDate"),
    ("java.time.", "LocalDateTime"),
    ("java.time.", "Month"),
    ("java.time.", "ZoneId"),
    ("java.time.", "ZoneOffset"),
    ("java.time.", "ZonedDateTime"),
    ("java.time.format.", "DateTimeFormatter"),
    ("java.time.temporal.", "ChronoUnit"),
    ("java.util.", "Base64"),
    ("java.util.", "Calendar"),
    ("java.util.", "Collections"),
    ("java.util.", "Date"),
    ("java.util.", "List"),
    ("java.util.", "Locale"),
    ("java.util.", "Map"),
    ("java.util.", "TimeZone"),
    ("java.util.", "UUID"),
    ("java.lang.", "Number"),
    ("java.lang.", "Object"),
    ("java.lang.", "CharSequence"),
    ("java.util.", "Collection"),
];

/// Returns the simple name of an allowed class.
pub(crate) fn known_class(name: &str) -> Option<&'static str> {
    CLASSES.iter().find_map(|(package, class)| {
        let is_short = name == *class && *package == "java.lang.";
        (is_short || name.strip_prefix(package) == Some(class)).then_some(*class)
    })
}

/// Finds a static member; `arguments` is `None` for a constant.
pub(crate) fn find_static(class: &str, member: &str, arguments: Option<usize>) -> Option<Function> {
    [
        OTHERS,
        math::STATICS,
        numbers::STATICS,
        codecs::STATICS,
        collections::STATICS,
        formats::STATICS,
        dates::STATICS,
        decimals::STATICS,
    ]
    .into_iter()
    .flatten()
    .find(|known| {
        known.class == class
            && known.member == member
            && match (&known.arguments, arguments) {
                (None, None) => true,
                (Some(range), Some(count)) => range.contains(&count),
                _ => false,
            }
    })
    .map(|known| known.function)
}
