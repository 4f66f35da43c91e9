//! Warns when sharding tags separate an API from the certificates of its hosts.

use std::collections::BTreeSet;

use tidegate_control_admin_apis::{claims::claims_of, isolation::RouteIndex};
use tidegate_control_admin_core::{AdminError, CheckRule, PendingWrite, paging, write::Notices};
use tidegate_model::{
    Kind, Notice, NoticeCode, ShardingTags, TagSelector,
    certificate::{Certificate, covers},
    tags::fold,
};
use tidegate_state::{
    Collection as _, EnvironmentId, Op, StateReader, TagSet,
    derived::DerivedIndex as _,
    op::{Deploy, PutDocument},
    query,
};

use crate::{
    deployed::{has_certificates, is_written, owned_by, parse_object, puts},
    hosts::{host_of, is_named_by, overlapping},
    stored::{CERTIFICATES, read_spec},
};

/// The write rule that compares the tags of APIs and certificates. It moves no key: that is the decision of its owner.
pub struct TagCoverage;

impl CheckRule for TagCoverage {
    fn check(&self, write: &PendingWrite<'_>, notices: &mut Notices) -> Result<(), AdminError> {
        let ops = &write.prepared.ops;
        let written = puts(ops)
            .map(|put| read_spec(&put.record))
            .collect::<Result<_, _>>()?;
        let check = Check {
            state: write.state,
            ops,
            written,
        };
        for op in ops {
            let (kind, id, messages) = match op {
                Op::Deploy(op) => (Kind::Api, op.api_id.as_str(), check.deployment(op)?),
                Op::PutDocument(op) if op.kind == CERTIFICATES.kind => (
                    Kind::Certificate,
                    op.record.id.as_str(),
                    check.certificate(op)?,
                ),
                _ => continue,
            };
            for message in messages {
                notices.add(
                    kind,
                    id,
                    Notice::new(NoticeCode::CertificateTags, "tags", message),
                );
            }
        }
        Ok(())
    }
}

/// Returns the tags of a deployed API, with those that all its plans require.
fn api_tags(tags: &[String], plans: &[TagSet]) -> ShardingTags {
    let required = tags
        .iter()
        .filter(|tag| plans.iter().all(|plan| plan.required.contains(tag)));
    ShardingTags::new(tags.iter().cloned(), required.cloned())
}

struct Check<'a> {
    state: &'a dyn StateReader,
    ops: &'a [Op],
    written: Vec<Certificate>,
}

impl Check<'_> {
    fn deployment(&self, op: &Deploy) -> Result<Vec<String>, AdminError> {
        let (environment, mut messages) = (&op.environment, Vec::new());
        if self.written.is_empty() && !has_certificates(self.state, environment)? {
            return Ok(messages);
        }
        let claims = claims_of(&parse_object(op)?.definition);
        let mut hosts: BTreeSet<_> = claims
            .iter()
            .filter_map(host_of)
            .map(str::to_owned)
            .collect();
        for record in owned_by(self.state, environment, &op.api_id)? {
            hosts.extend(read_spec(&record)?.hosts);
        }
        let tags = api_tags(&op.tags, &op.plan_tags);
        for host in hosts {
            messages.extend(self.uncovered(environment, &host, &tags)?);
        }
        Ok(messages)
    }

    fn certificate(&self, put: &PutDocument) -> Result<Vec<String>, AdminError> {
        let (environment, spec, mut messages) =
            (&put.environment, read_spec(&put.record)?, Vec::new());
        // A new certificate of the environment takes nothing from an API, and a write may create hundreds.
        let before = CERTIFICATES
            .get(self.state, environment, &put.record.id)?
            .map(|stored| read_spec(&stored.value))
            .transpose()?;
        let mut served = BTreeSet::new();
        if let Some(api) = &spec.api {
            served.extend(
                spec.hosts
                    .iter()
                    .map(|host| (api.to_string(), host.clone())),
            );
        }
        if before.is_some_and(|before| before.sharding_tags() != spec.sharding_tags()) {
            let index = RouteIndex::of(self.state, environment)?;
            let claims = index.deployed().flat_map(|(routes, _)| &routes.claims);
            let named =
                claims.filter(|claim| spec.hosts.iter().any(|name| is_named_by(claim, name)));
            served.extend(
                named.filter_map(|claim| Some((claim.api_id.clone(), host_of(claim)?.to_owned()))),
            );
        }
        for (api, host) in served {
            if !self
                .ops
                .iter()
                .any(|op| matches!(op, Op::Deploy(op) if op.api_id.as_str() == api))
                && let Some(live) = query::live(self.state, environment, "api", &api)?
            {
                let tags = api_tags(&live.value.tags, &live.value.plan_tags);
                messages.extend(self.uncovered(environment, &host, &tags)?);
            }
        }
        Ok(messages)
    }

    /// Returns the warning if `host` has certificates after the write, and an API's `tags` select edges that get none.
    fn uncovered(
        &self,
        environment: &EnvironmentId,
        host: &str,
        tags: &ShardingTags,
    ) -> Result<Option<String>, AdminError> {
        let mut stored = overlapping(self.state, environment, host)?;
        stored.retain(|record| !is_written(self.ops, &record.id));
        let stored = stored
            .iter()
            .map(read_spec)
            .collect::<Result<Vec<_>, _>>()?;
        let written = self.written.iter().filter(|spec| {
            spec.hosts
                .iter()
                .any(|name| covers(name, host) || covers(host, name))
        });
        let all: Vec<_> = stored.iter().chain(written).collect();
        let covered: BTreeSet<_> = all
            .iter()
            .flat_map(|spec| &spec.tags)
            .map(|tag| fold(tag))
            .collect();
        let is_covered = |tag: &String| covered.contains(&fold(tag));
        // Every edge of the API has each required tag, so one of those is enough.
        let needs_each = !all.is_empty() && !tags.required().iter().any(is_covered);
        let missing = tags.iter().find(|tag| needs_each && !is_covered(tag));
        if let Some(tag) = missing {
            return Ok(Some(format!(
                "the API at {host} has the tag {tag}, but its certificate does not: handshakes fail on edges that have only this tag"
            )));
        }
        // Only a further tag, or `all`, can keep a certificate from an edge of the API.
        let folded: BTreeSet<_> = tags.iter().map(|tag| fold(tag)).collect();
        let certificates: Vec<_> = all.iter().map(|spec| spec.sharding_tags()).collect();
        if covered.is_subset(&folded) && certificates.iter().all(|own| own.required().is_empty()) {
            return Ok(None);
        }
        let excluding = self
            .selectors(environment)?
            .into_iter()
            .find(|edge| edge.accepts(tags) && !certificates.iter().any(|own| edge.accepts(own)));
        Ok(excluding.map(|edge| {
            let edges = if edge.is_untagged_only() {
                "edges that include no tag".to_owned()
            } else {
                format!("edges with the tags {edge}")
            };
            format!("{edges} get the API at {host}, but exclude its certificate: handshakes fail on them")
        }))
    }

    /// Returns the tags of the environment's edges.
    fn selectors(&self, environment: &EnvironmentId) -> Result<Vec<TagSelector>, AdminError> {
        let mut selectors = Vec::new();
        paging::for_each(
            |after| query::views(self.state, after, query::PAGE_MAX),
            |found| {
                let view = found.value;
                if view.environment == *environment {
                    let mut tags = view.inclusions;
                    tags.extend(view.exclusions.iter().map(|tag| format!("!{tag}")));
                    let parsed = TagSelector::parse(&tags).ok();
                    selectors.extend(parsed.map(|own| own.untagged_only(view.is_untagged_only)));
                }
            },
        )?;
        Ok(selectors)
    }
}
