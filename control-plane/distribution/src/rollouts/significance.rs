//! Whether chance can explain a count. Each function returns the statistic of a G-test, which is about the square of the
//! standard deviations and also holds for small counts. It is 0 unless the count is the higher one.

/// A number of exchanges among all.
#[derive(Clone, Copy, Debug)]
pub(super) struct Share {
    count: f64,
    total: f64,
}

impl Share {
    /// A stream can fail in a period that did not see its start, so `count` may exceed `total`.
    pub(super) fn new(count: u64, total: u64) -> Self {
        Self {
            count: count as f64,
            total: total.max(count).max(1) as f64,
        }
    }

    pub(super) fn ratio(self) -> f64 {
        self.count / self.total
    }

    /// Tests it against a fixed `ratio`.
    pub(super) fn evidence_above(self, ratio: f64) -> f64 {
        if self.ratio() > ratio {
            self.deviance(ratio)
        } else {
            0.0
        }
    }

    /// Tests it against another sample.
    pub(super) fn evidence_against(self, other: Self) -> f64 {
        let pooled = (self.count + other.count) / (self.total + other.total);
        if self.ratio() > other.ratio() {
            self.deviance(pooled) + other.deviance(pooled)
        } else {
            0.0
        }
    }

    fn deviance(self, ratio: f64) -> f64 {
        let term = |found: f64, expected: f64| {
            if found > 0.0 {
                found * (found / expected).ln()
            } else {
                0.0
            }
        };
        2.0 * (term(self.count, self.total * ratio)
            + term(self.total - self.count, self.total * (1.0 - ratio)))
    }
}
