//! Serves metrics whose released name is obscure under a standard name too.
//!
//! The series are copied in the text of a scrape, so recording them costs nothing extra.

use tidegate_telemetry::names;

/// Released and standard names.
const ALIASES: &[(&str, &str)] = &[
    (
        names::EDGE_DISCOVERY_CURRENT,
        names::EDGE_DISCOVERY_CURRENT_ALIAS,
    ),
    (
        names::EDGE_SYNC_REJECTIONS,
        names::EDGE_SYNC_REJECTIONS_ALIAS,
    ),
    (
        names::EDGE_SYNC_OBJECTS_REFUSED,
        names::EDGE_SYNC_OBJECTS_REFUSED_ALIAS,
    ),
    (names::EDGE_QUOTA_CROWDED, names::EDGE_QUOTA_CROWDED_ALIAS),
    (
        names::EDGE_QUOTA_OWNER_REACHED,
        names::EDGE_QUOTA_OWNER_REACHED_ALIAS,
    ),
    (
        names::EDGE_QUOTA_RESPONSE_AGE,
        names::EDGE_QUOTA_RESPONSE_AGE_ALIAS,
    ),
    (names::EDGE_TCP_ENDED, names::EDGE_TCP_ENDED_ALIAS),
    (names::EDGE_TCP_REFUSED, names::EDGE_TCP_REFUSED_ALIAS),
    (names::EDGE_KAFKA_ENDED, names::EDGE_KAFKA_ENDED_ALIAS),
    (names::EDGE_KAFKA_REFUSED, names::EDGE_KAFKA_REFUSED_ALIAS),
];

/// Last line of the OpenMetrics text format.
const EOF: &str = "# EOF\n";

/// Adds to `scrape` a copy of each metric family that has a standard name.
pub(super) fn add(scrape: &mut String) {
    let families = scrape.trim_suffix(EOF);
    let mut copies = String::new();
    let mut alias = None;
    for line in families.split_inclusive('\n') {
        // Each family starts with its help line.
        if let Some(help) = line.strip_prefix("# HELP ") {
            let name = help.split(' ').next();
            alias = ALIASES.iter().find(|(released, _)| name == Some(*released));
        }
        if let Some(&(released, standard)) = alias {
            let copy = line.replacen(released, standard, 1);
            copies.push_str(&copy.replace(",ending=\"", ",reason=\""));
        }
    }
    let end = families.len();
    scrape.insert_str(end, &copies);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn copies_only_aliased_families_and_keeps_eof_last() {
        let families = r#"# HELP tidegate_edge_tcp_ended Closed.
# TYPE tidegate_edge_tcp_ended counter
tidegate_edge_tcp_ended_total{api="a",ending="idle"} 2
# HELP tidegate_edge_tcp_connections Open.
# TYPE tidegate_edge_tcp_connections gauge
tidegate_edge_tcp_connections{api="a"} 1
"#;
        let copy = r#"# HELP tidegate_edge_tcp_closed Closed.
# TYPE tidegate_edge_tcp_closed counter
tidegate_edge_tcp_closed_total{api="a",reason="idle"} 2
"#;
        let mut scrape = [families, EOF].concat();
        add(&mut scrape);
        assert_eq!(scrape, [families, copy, EOF].concat());
    }
}
