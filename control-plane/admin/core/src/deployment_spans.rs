//! The first spans of a deployment's trace: the admin call, and the commit of its write.

use std::time::SystemTime;

use tidegate_state::{Op, Reply, Txn, op::Deploy};
use tidegate_tracer::{KeyValue, Tracer, count, text};
use tidegate_view::{Hash, object_hash};

use crate::Call;

/// The deployments of a write that is being proposed.
#[derive(Debug)]
pub(crate) struct DeploymentSpans<'a> {
    tracer: &'a Tracer,
    call: &'a Call,
    deployments: Vec<(Hash, [KeyValue; 3])>,
    proposed: SystemTime,
}

impl<'a> DeploymentSpans<'a> {
    /// Notes the deployments of `txn`; call it just before proposing.
    pub(crate) fn begin(tracer: &'a Tracer, call: &'a Call, txn: &Txn) -> Self {
        let deployments = txn.ops.iter().filter_map(|op| {
            let Op::Deploy(deploy) = op else {
                return None;
            };
            Some((object_hash(&deploy.object), attributes(deploy)))
        });
        Self {
            tracer,
            call,
            deployments: deployments.collect(),
            proposed: SystemTime::now(),
        }
    }

    /// Records a trace for each deployment, if the write was committed.
    pub(crate) fn end(self, reply: &Reply) {
        let Reply::Done { revision, .. } = reply else {
            return;
        };
        let commit = self.proposed..SystemTime::now();
        for (hash, attributes) in self.deployments {
            let mut span = self.tracer.start_deployment("deploy", &hash);
            span.set_start(self.call.started);
            span.extend(attributes);
            span.extend([
                text("user.name", &self.call.identity.name),
                count("tidegate.revision", *revision),
            ]);
            span.record_child("raft commit", commit.clone());
        }
    }
}

fn attributes(deploy: &Deploy) -> [KeyValue; 3] {
    [
        text("tidegate.environment", &deploy.environment),
        text("tidegate.api.id", &deploy.api_id),
        count("tidegate.deployment.number", deploy.number),
    ]
}
