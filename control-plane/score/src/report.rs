//! Converts findings to the messages of the admin API.

use prost::Message as _;
use tidegate_proto::admin::v1::{ScoreFinding, ScoreSummary, ScoredDocument};
use tidegate_score::{Finding, Summary, mean};

/// What a report lists of each document.
const FINDINGS_MAX: usize = 1000;
const FINDINGS_BYTES_MAX: usize = 256 * 1024;
const MESSAGE_BYTES_MAX: usize = 2048;

/// Returns the mean of the scores and the sums of the counts; `None` without any.
pub fn overview(summaries: impl IntoIterator<Item = ScoreSummary>) -> Option<ScoreSummary> {
    let all = Vec::from_iter(summaries);
    let sum = |count: fn(&ScoreSummary) -> u32| all.iter().map(count).fold(0, u32::saturating_add);
    Some(ScoreSummary {
        score: mean(all.iter().map(|one| one.score))?,
        errors: sum(|one| one.errors),
        warnings: sum(|one| one.warnings),
        infos: sum(|one| one.infos),
        hints: sum(|one| one.hints),
    })
}

/// Adds the findings of all rulesets to a document. One that several rulesets report counts once.
pub(crate) fn with_findings(head: ScoredDocument, mut findings: Vec<&Finding>) -> ScoredDocument {
    findings.sort_by_key(|one| {
        (
            one.range.start,
            &one.code,
            &one.path,
            &one.message,
            one.severity,
        )
    });
    findings.dedup_by_key(|one| (one.range.start, &one.code, &one.path, &one.message));
    let counts = Summary::of(findings.iter().copied());
    findings.sort_by_key(|finding| finding.severity);
    let mut bytes = 0;
    let listed = findings.into_iter().take(FINDINGS_MAX).map(render);
    let mut listed: Vec<_> = listed
        .take_while(|one| {
            bytes += one.encoded_len();
            bytes <= FINDINGS_BYTES_MAX
        })
        .collect();
    listed.sort_by_key(|one| (one.start_line, one.start_character));
    ScoredDocument {
        summary: Some(ScoreSummary {
            score: counts.score(),
            errors: counts.errors,
            warnings: counts.warnings,
            infos: counts.infos,
            hints: counts.hints,
        }),
        findings: listed,
        ..head
    }
}

fn render(finding: &Finding) -> ScoreFinding {
    let Finding { message, range, .. } = finding;
    ScoreFinding {
        rule: finding.code.clone(),
        severity: i32::from(u8::from(finding.severity)) + 1,
        message: message[..message.floor_char_boundary(MESSAGE_BYTES_MAX)].to_owned(),
        path: finding.path.clone(),
        start_line: range.start.line,
        start_character: range.start.character,
        end_line: range.end.line,
        end_character: range.end.character,
        documentation_url: finding.documentation_url.clone().unwrap_or_default(),
    }
}

#[cfg(test)]
mod tests {
    use tidegate_score::Severity;

    use super::*;

    #[test]
    fn the_most_serious_findings_are_listed_and_all_are_counted_once() {
        let findings: Vec<_> = (0..=FINDINGS_MAX)
            .map(|number| Finding {
                path: vec![number.to_string()],
                severity: if number == 999 {
                    Severity::Error
                } else {
                    Severity::Hint
                },
                ..Finding::error("rule", "a.yaml", "message")
            })
            .collect();
        let document = with_findings(
            ScoredDocument::default(),
            findings.iter().chain(&findings).collect(),
        );
        let summary = document.summary.unwrap();
        assert_eq!(
            (summary.errors, summary.hints, document.findings.len()),
            (1, 1000, FINDINGS_MAX)
        );
        assert_eq!(document.findings[0].path, ["999"]);
    }
}
