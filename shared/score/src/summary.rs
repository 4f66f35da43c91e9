//! Gravitee's formula for scores.

use crate::{Finding, Severity};

/// The numbers of findings by severity.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[expect(missing_docs, reason = "named after the severities")]
pub struct Summary {
    pub errors: u32,
    pub warnings: u32,
    pub infos: u32,
    pub hints: u32,
}

impl Summary {
    /// Counts findings.
    pub fn of<'a>(findings: impl IntoIterator<Item = &'a Finding>) -> Self {
        let mut summary = Self::default();
        for finding in findings {
            *match finding.severity {
                Severity::Error => &mut summary.errors,
                Severity::Warn => &mut summary.warnings,
                Severity::Info => &mut summary.infos,
                Severity::Hint => &mut summary.hints,
            } += 1;
        }
        summary
    }

    /// Returns the score of one document, in percent.
    #[expect(
        clippy::cast_possible_truncation,
        clippy::cast_sign_loss,
        reason = "from 0 to 100"
    )]
    pub fn score(&self) -> u32 {
        let weighted = [
            (self.errors, 1.0),
            (self.warnings, 0.5),
            (self.infos, 0.2),
            (self.hints, 0.1),
        ];
        let penalty: f64 = weighted
            .iter()
            .map(|(count, weight)| f64::from(*count) * weight)
            .sum();
        (100.0 * (-0.1 * penalty).exp()).round_ties_even() as u32
    }
}

/// Returns the mean of scores, with a tie rounded to the even one; nothing if there are none.
pub fn mean(scores: impl IntoIterator<Item = u32>) -> Option<u32> {
    let (sum, count) = scores
        .into_iter()
        .fold((0, 0), |(sum, count), score| (sum + score, count + 1));
    let (quotient, remainder) = (u32::checked_div(sum, count)?, sum % count);
    Some(quotient + u32::from(2 * remainder + quotient % 2 > count))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn scores_are_those_of_gravitee() {
        let cases = [
            ([0, 0, 0, 0], 100),
            ([1, 0, 0, 0], 90),
            ([0, 1, 0, 0], 95),
            ([0, 0, 1, 0], 98),
            ([0, 0, 0, 1], 99),
            ([1, 7, 0, 0], 64),
            ([50, 0, 0, 0], 1),
        ];
        for ([errors, warnings, infos, hints], score) in cases {
            assert_eq!(
                Summary {
                    errors,
                    warnings,
                    infos,
                    hints
                }
                .score(),
                score
            );
        }
    }

    #[test]
    fn a_tie_is_rounded_to_the_even_score() {
        assert_eq!(
            [
                mean([90, 91]),
                mean([91, 92]),
                mean([100, 95, 64]),
                mean([90, 91, 91])
            ],
            [90, 92, 86, 91].map(Some)
        );
        assert_eq!(mean([]), None);
    }
}
