//! Runs jobs on threads of their own, and caches their results.

use std::{
    convert::Infallible,
    io,
    sync::Arc,
    thread,
    time::{Duration, Instant},
};

use blake3::{Hash, Hasher};
use quick_cache::{Weighter, sync::Cache};
use tidegate_control_fairness::{Caller, Concurrency, FairQueue, SharedResource};
use tidegate_proto::admin::v1::{ScoreReport, ScoreSummary, ScoredDocument, scored_document::Type};
use tidegate_score::{Finding, LintOptions, NoFiles};
use tokio::sync::{Mutex, oneshot};

use crate::{
    Job, ScoreKey,
    job::Document,
    overview, report,
    rules::{Compiled, Rules},
};

/// Concurrent jobs. The rest of the cores stay free for consensus and calls.
const JOBS: Concurrency = Concurrency { soft: 2, hard: 3 };
/// Cached scores of APIs. A list of more APIs than this never completes.
const SUMMARIES_MAX: usize = 200_000;
/// An evicted lock only allows duplicate work.
const LOCKS_MAX: usize = 1024;
const FINDINGS_BYTES_MAX: u64 = 64 << 20;
/// Processor time of one ruleset on one document.
const RULESET_TIME: Duration = Duration::from_secs(30);
/// After this time, a job makes room for others. A later one goes on from its cached findings.
const JOB_TIME: Duration = Duration::from_secs(120);

/// A job that has given no result.
#[derive(Debug, thiserror::Error)]
pub enum ScorerError {
    /// The system has no thread for it.
    #[error("cannot start a thread to score an API: {0}")]
    Thread(#[from] io::Error),
    /// It has taken too long, and must be run again.
    #[error("scoring an API is not finished after {JOB_TIME:?}")]
    Unfinished,
    /// Its thread has panicked.
    #[error("scoring an API has panicked")]
    Panicked,
}

/// The scorer of one node. Clones share all state.
#[derive(Clone, Debug)]
pub struct Scorer {
    caches: Arc<Caches>,
    permits: FairQueue,
    /// A retry waits for the job that it repeats, instead of taking another permit for the same work.
    locks: Arc<Cache<ScoreKey, Arc<Mutex<()>>>>,
}

#[derive(Debug)]
struct Caches {
    summaries: Cache<ScoreKey, ScoreSummary>,
    /// By ruleset and document, so that an edit of one leaves the others cached.
    findings: Cache<Hash, Arc<[Finding]>, FindingBytes>,
}

#[derive(Clone)]
struct FindingBytes;

impl Weighter<Hash, Arc<[Finding]>> for FindingBytes {
    fn weight(&self, _key: &Hash, findings: &Arc<[Finding]>) -> u64 {
        let bytes = |finding: &Finding| {
            let texts =
                finding
                    .path
                    .iter()
                    .chain([&finding.code, &finding.message, &finding.source]);
            size_of::<Finding>()
                + texts
                    .map(|text| size_of::<String>() + text.len())
                    .sum::<usize>()
        };
        // An entry without findings takes memory too.
        (size_of::<Finding>() + findings.iter().map(bytes).sum::<usize>()) as u64
    }
}

impl Default for Scorer {
    fn default() -> Self {
        let caches = Caches {
            summaries: Cache::new(SUMMARIES_MAX),
            // Few expected entries give few shards, and an entry must fit into one.
            findings: Cache::with_weighter(1, FINDINGS_BYTES_MAX, FindingBytes),
        };
        Self {
            caches: Arc::new(caches),
            permits: FairQueue::new(SharedResource::Scores, JOBS),
            locks: Arc::new(Cache::new(LOCKS_MAX)),
        }
    }
}

impl Scorer {
    /// Returns the score of an API, if this node has it.
    pub fn cached(&self, key: &ScoreKey) -> Option<ScoreSummary> {
        self.caches.summaries.get(key)
    }

    /// Scores an API. A job that has started finishes even if the caller is cancelled, so a retry finds its result.
    ///
    /// # Errors
    /// The job could not run to its end. A ruleset that fails is a finding instead.
    pub async fn score(&self, job: Job) -> Result<ScoreReport, ScorerError> {
        let Ok(lock) = self
            .locks
            .get_or_insert_with(&job.key, || Ok::<_, Infallible>(Arc::default()));
        let lock = lock.lock_owned().await;
        let permit = self.permits.acquire(Caller::current()).await;
        let (caches, (sender, receiver)) = (Arc::clone(&self.caches), oneshot::channel());
        // Not a blocking task of the runtime, whose shutdown would wait for it.
        thread::Builder::new()
            .name("score".to_owned())
            .spawn(move || {
                let _held = (lock, permit);
                let _cancelled = sender.send(caches.run(&job));
            })?;
        let report = receiver.await.map_err(|_dropped| ScorerError::Panicked)?;
        report.ok_or(ScorerError::Unfinished)
    }
}

impl Caches {
    /// Returns `None` if the time is over.
    fn run(&self, job: &Job) -> Option<ScoreReport> {
        let end = Instant::now() + JOB_TIME;
        let documents = job.documents().into_iter();
        let documents: Vec<_> = documents
            .map(|document| self.check(&job.rules, document, end))
            .collect::<Option<_>>()?;
        let summary = overview(documents.iter().filter_map(|one| one.summary)).unwrap_or_default();
        self.summaries.insert(job.key, summary);
        Some(ScoreReport {
            api_id: job.api.id.to_string(),
            api_name: job.api.name.clone(),
            summary: Some(summary),
            documents,
            ..ScoreReport::default()
        })
    }

    fn check(&self, rules: &Rules, document: Document, end: Instant) -> Option<ScoredDocument> {
        if !document.head.error.is_empty() {
            return Some(document.head);
        }
        let rulesets = rules.select(document.format).into_iter();
        let found = rulesets
            .map(|ruleset| self.lint(ruleset, &document, end))
            .collect::<Option<Vec<_>>>()?;
        // A `$ref` in a definition belongs to the schema that a policy is configured with.
        let is_page = document.head.r#type() != Type::Definition;
        let findings = found.iter().flat_map(|findings| findings.iter());
        let findings = findings.filter(|finding| is_page || finding.code != "invalid-ref");
        Some(report::with_findings(document.head, findings.collect()))
    }

    fn lint(
        &self,
        compiled: &Compiled,
        Document { file, text, .. }: &Document,
        end: Instant,
    ) -> Option<Arc<[Finding]>> {
        let mut hasher = Hasher::new_keyed(compiled.digest.as_bytes());
        hasher.update(blake3::hash(file.as_bytes()).as_bytes());
        let key = hasher.update(text.as_bytes()).finalize();
        if let Some(cached) = self.findings.get(&key) {
            return Some(cached);
        }
        let ruleset = match &compiled.ruleset {
            Err(error) => {
                let message = format!("the ruleset {:?} is invalid: {error}", compiled.name);
                return Some(Arc::from([Finding::error(
                    "invalid-ruleset",
                    file,
                    message,
                )]));
            }
            Ok(_) if Instant::now() > end => return None,
            Ok(ruleset) => ruleset,
        };
        let options = LintOptions {
            total_time: RULESET_TIME,
            ignores_unknown_format: true,
            ..LintOptions::default()
        };
        let findings: Arc<[Finding]> = ruleset.lint(file, text, &NoFiles, options).into();
        self.findings.insert(key, Arc::clone(&findings));
        Some(findings)
    }
}
