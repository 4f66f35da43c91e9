//! Tests of date formatting, parsing and arithmetic against Java. The test clock is fixed at
//! 2023-11-14T22:13:20Z.

use super::DatePattern;
use crate::program::tests::{check, eval};

#[test]
fn now_formats_like_java() {
    check("T(java.time.LocalDate).now().toString()", "2023-11-14");
    check(
        "T(java.time.LocalDateTime).now().toString()",
        "2023-11-14T22:13:20",
    );
    check(
        "T(java.time.ZonedDateTime).now().toString()",
        "2023-11-14T22:13:20Z",
    );
    check(
        "T(java.time.Instant).now().toString()",
        "2023-11-14T22:13:20Z",
    );
    check(
        "new java.util.Date().toString()",
        "Tue Nov 14 22:13:20 UTC 2023",
    );
    check("new java.util.Date().getTime()", 1_700_000_000_000_i64);
    check("new java.util.Date().time", 1_700_000_000_000_i64);
    check(
        "T(java.util.Calendar).getInstance().get(T(java.util.Calendar).HOUR_OF_DAY)",
        22,
    );
    check(
        "T(java.util.Calendar).getInstance().getTimeInMillis() > 0",
        true,
    );
}

#[test]
fn formats_dates() {
    let simple = "new java.text.SimpleDateFormat('yyyy-MM-dd''T''HH:mm:ss.SSSZ').format(new java.util.Date())";
    check(simple, "2023-11-14T22:13:20.000+0000");
    let of = |pattern: &str| {
        format!(
            "T(java.time.ZonedDateTime).now().format(T(java.time.format.DateTimeFormatter).ofPattern('{pattern}'))"
        )
    };
    check(
        &of("EEEE, d MMMM yy h:mm a"),
        "Tuesday, 14 November 23 10:13 PM",
    );
    check(&of("yyyyMMddHHmmssSSS"), "20231114221320000");
    check(&of("D/DDD X XXX xxx Z"), "318/318 Z Z +00:00 +0000");
    let iso = "T(java.time.format.DateTimeFormatter).ISO_LOCAL_DATE.format(T(java.time.LocalDate).of(2024, 2, 9))";
    check(iso, "2024-02-09");
}

#[test]
fn date_arithmetic_and_comparison() {
    let date = |text: &str| format!("T(java.time.LocalDate).parse('{text}')");
    check(
        &format!("{}.plusMonths(1).toString()", date("2024-01-31")),
        "2024-02-29",
    );
    check(
        &format!(
            "{}.minusDays(1).getDayOfWeek().toString()",
            date("2024-01-01")
        ),
        "SUNDAY",
    );
    check(&format!("{}.dayOfWeek.value", date("2024-01-01")), 1);
    check(
        &format!("{}.isBefore({})", date("2024-01-01"), date("2024-01-02")),
        true,
    );
    check(
        &format!("{} < {}", date("2024-01-01"), date("2024-01-02")),
        true,
    );
    check(
        &format!("{} == {}", date("2024-01-01"), date("2024-01-01")),
        true,
    );
    check(
        "T(java.time.ZonedDateTime).parse('2024-01-01T01:00:00+02:00').toInstant().toString()",
        "2023-12-31T23:00:00Z",
    );
    check("new java.util.Date(0).before(new java.util.Date())", true);
    check(
        "T(java.time.LocalDateTime).now().withHour(8).withMinute(0).withSecond(0).toString()",
        "2023-11-14T08:00",
    );
}

#[test]
fn parses_dates() {
    let parsed = "new java.text.SimpleDateFormat('dd/MM/yyyy HH:mm z').parse('01/02/2024 10:30 GMT').getTime()";
    check(parsed, 1_706_783_400_000_i64);
    let formatter = "T(java.time.format.DateTimeFormatter).ofPattern('d MMM yyyy')";
    check(
        &format!("T(java.time.LocalDate).parse('7 Feb 2024', {formatter}).toString()"),
        "2024-02-07",
    );
    for wrong in [
        "T(java.time.LocalDate).parse('2024-13-01')",
        "T(java.time.LocalDate).parse('soon')",
        "T(java.time.LocalDateTime).parse('2024-01-01')",
        "T(java.time.LocalDate).now().plusYears(100000)",
        "new java.text.SimpleDateFormat('yyyy').parse('')",
        "T(java.time.LocalDate).now().isAfter('2024-01-01')",
    ] {
        assert!(eval(wrong).is_err(), "{wrong}");
    }
}

#[test]
fn a_pattern_reads_dates_as_java_does() {
    for (pattern, text, expected) in [
        ("yyyy-MM-dd", "2024-02-29", true),
        ("yyyy-MM-dd", "2023-02-29", false),
        ("yyyy-MM-dd", "2024-2-1", true),
        ("yyyy-MM-dd", "2024-02-01T10:00:00Z", true),
        ("yyyy-MM-dd", "01.02.2024", false),
        ("dd/MM/yyyy", "31/20/1999", false),
        (
            "yyyy-MM-dd'T'HH:mm:ss.SSSZ",
            "2001-07-04T12:08:56.235-0700",
            true,
        ),
        (
            "yyyy-MM-dd'T'HH:mm:ssXXX",
            "2024-02-01T10:20:30+01:00",
            true,
        ),
        ("HH:mm", "23:59", true),
        ("HH:mm", "24:00", false),
    ] {
        let compiled = DatePattern::compile(pattern).unwrap();
        assert_eq!(compiled.matches(text), expected, "{pattern} {text}");
    }
    for pattern in ["", "yyyy-QQ", "yyyy'x"] {
        assert!(DatePattern::compile(pattern).is_err(), "{pattern}");
    }
}

/// The day before daylight saving time starts in Paris.
const SPRING: &str = "T(java.time.ZonedDateTime).parse('2024-03-30T10:20:30.120+01:00')";

#[test]
fn now_supports_time_zones() {
    let now = |zone: &str| format!("T(java.time.ZonedDateTime).now({zone}).toString()");
    check(&now("T(java.time.ZoneOffset).UTC"), "2023-11-14T22:13:20Z");
    check(
        &now("T(java.time.ZoneOffset).ofHours(-5)"),
        "2023-11-14T17:13:20-05:00",
    );
    check(
        &now("T(java.time.ZoneId).of('Asia/Tokyo')"),
        "2023-11-15T07:13:20+09:00[Asia/Tokyo]",
    );
    check(
        "T(java.time.LocalDate).now('+03:00').toString()",
        "2023-11-15",
    );
    for (zone, hour) in [("UTC", 22), ("GMT+1", 23), ("America/New_York", 17)] {
        let calendar = format!(
            "T(java.util.Calendar).getInstance(T(java.util.TimeZone).getTimeZone('{zone}'))"
        );
        check(
            &format!("{calendar}.get(T(java.util.Calendar).HOUR_OF_DAY)"),
            hour,
        );
        check(&format!("{calendar}.timeInMillis"), 1_700_000_000_000_i64);
    }
}

#[test]
fn adding_days_respects_dst_and_hours_do_not() {
    let paris = format!("{SPRING}.withZoneSameInstant('Europe/Paris')");
    let unit = "T(java.time.temporal.ChronoUnit)";
    for (change, expected) in [
        ("plusDays(1)".to_owned(), "03-31T10:20:30.120+02:00"),
        (
            format!("plus(24, {unit}.HOURS)"),
            "03-31T11:20:30.120+02:00",
        ),
        (format!("truncatedTo({unit}.DAYS)"), "03-30T00:00+01:00"),
        (
            "withMonth(2).withNano(0)".to_owned(),
            "02-29T10:20:30+01:00",
        ),
    ] {
        check(
            &format!("{paris}.{change}.toString()"),
            format!("2024-{expected}[Europe/Paris]"),
        );
    }
    check(
        &format!("{paris}.until({paris}.plusDays(1), {unit}.HOURS)"),
        23,
    );
    check(
        &format!("{paris}.dayOfWeek == T(java.time.DayOfWeek).SATURDAY"),
        true,
    );
    check(&format!("{paris}.month == T(java.time.Month).MAY"), false);
}

#[test]
fn predefined_formats_write_and_read_fractions_and_offsets() {
    for (name, text) in [
        ("ISO_OFFSET_DATE_TIME", "2024-03-30T10:20:30.12+01:00"),
        ("ISO_INSTANT", "2024-03-30T09:20:30.120Z"),
        ("RFC_1123_DATE_TIME", "Sat, 30 Mar 2024 10:20:30 +0100"),
        ("BASIC_ISO_DATE", "20240330+0100"),
    ] {
        let format = format!("T(java.time.format.DateTimeFormatter).{name}");
        check(&format!("{SPRING}.format({format})"), text);
        let parsed = format!("T(java.time.ZonedDateTime).parse('{text}', {format})");
        check(&format!("{parsed}.format({format})"), text);
    }
    let local = "T(java.time.LocalDateTime).now().format(T(java.time.format.DateTimeFormatter).ISO_DATE_TIME)";
    check(local, "2023-11-14T22:13:20");
}
