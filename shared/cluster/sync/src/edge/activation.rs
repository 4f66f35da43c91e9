//! The second half of an update: preparing a verified view, reporting its rejections, and activating it.

use std::sync::Arc;

use tidegate_proto::sync::v1::Activate;

use super::{
    Alarm, AlarmCode, EdgeSession, Position,
    exchange::{Effect, ObjectRejection, Preparation},
    link::{Link, Stage},
    receive::Complete,
    reply::{nack, nack_items, nack_message},
};

impl EdgeSession {
    pub(super) fn prepare(&mut self, complete: Complete, effects: &mut Vec<Effect>) {
        let preparation = Preparation {
            view: Arc::new(complete.view),
            signed: complete.signed,
            from: complete.from,
            changes: complete.changes,
        };
        if matches!(self.stage, Stage::Activating(_)) {
            self.queued = Some(preparation);
        } else {
            self.start_preparing(preparation, effects);
        }
    }

    fn start_preparing(&mut self, preparation: Preparation, effects: &mut Vec<Effect>) {
        self.stage = Stage::Preparing(Box::new(preparation.clone()));
        effects.push(Effect::Prepare(preparation));
    }

    /// Activates a prepared view immediately, since waiting for the node first would add a round
    /// trip to every change.
    pub(super) fn prepared(
        &mut self,
        rejections: Vec<ObjectRejection>,
        apply_ms: u32,
        effects: &mut Vec<Effect>,
    ) -> Result<(), Alarm> {
        let Stage::Preparing(preparation) = std::mem::replace(&mut self.stage, Stage::Prepared)
        else {
            return Ok(());
        };
        // An edge that starts without a cache may have reported rejections before its restart.
        let may_have_reported = !self.rejections.is_empty() || self.held.is_none();
        self.rejections = nack_items(&preparation.view, rejections);
        self.held = Some(preparation.view);
        self.unusable = None;
        // An empty Nack clears the rejections of an older version.
        if may_have_reported || !self.rejections.is_empty() {
            self.nack(effects);
        }
        self.activate_held(apply_ms, effects)
    }

    /// Reports the rejections of the held view again if they have changed.
    pub(super) fn recompiled(
        &mut self,
        position: Position,
        rejections: Vec<ObjectRejection>,
        effects: &mut Vec<Effect>,
    ) {
        let held = self.held.as_deref();
        let held = held.filter(|held| held.manifest().position() == position);
        let items = held.map(|held| nack_items(held, rejections));
        if let Some(items) = items.filter(|items| *items != self.rejections) {
            self.rejections = items;
            self.nack(effects);
        }
    }

    /// Keeps the current view and the stream, since the next version may compile.
    pub(super) fn unusable(&mut self, detail: String, effects: &mut Vec<Effect>) {
        let idle = Stage::idle(self.active, self.held());
        if let Stage::Preparing(preparation) = std::mem::replace(&mut self.stage, idle) {
            let position = preparation.view.manifest().position();
            self.unusable = Some(position);
            let alarm = Alarm::new(AlarmCode::Incompatible, detail);
            effects.push(nack_message(&alarm, Some(&position)));
            effects.push(Effect::Alarm(alarm));
        }
    }

    pub(super) fn nack(&self, effects: &mut Vec<Effect>) {
        if let (Link::Up(_), Some(position)) = (&self.link, self.held()) {
            effects.push(nack(&position, self.rejections.clone()));
        }
    }

    pub(super) fn activate(
        &mut self,
        activate: &Activate,
        effects: &mut Vec<Effect>,
    ) -> Result<(), Alarm> {
        let Some(held) = &self.held else {
            return Err(Alarm::new(AlarmCode::Malformed, "nothing is prepared"));
        };
        let position = held.manifest().position();
        if activate.root.as_ref() != position.root || activate.revision != position.revision {
            return Err(Alarm::new(
                AlarmCode::Malformed,
                "another view is to be activated",
            ));
        }
        match self.stage {
            Stage::Settled if self.active == Some(position) => {
                self.outbox.put(position, 0);
                Ok(())
            }
            Stage::Settled | Stage::Prepared => self.activate_held(0, effects),
            Stage::Preparing(_) | Stage::Activating(_) => Ok(()),
        }
    }

    fn activate_held(&mut self, apply_ms: u32, effects: &mut Vec<Effect>) -> Result<(), Alarm> {
        let Some(held) = &self.held else {
            return Ok(());
        };
        let (view_id, position) = (&held.manifest().view_id, held.manifest().position());
        if !self.min_revisions.admits(view_id, &position) {
            let detail = "the stored view is older than the minimum revision";
            return Err(Alarm::new(AlarmCode::Rollback, detail));
        }
        effects.push(Effect::Activate(Arc::clone(held)));
        self.min_revisions.raise(view_id, position);
        self.stage = Stage::Activating(apply_ms);
        Ok(())
    }

    pub(super) fn activated(&mut self, effects: &mut Vec<Effect>) {
        if let (&Stage::Activating(apply_ms), Some(position)) = (&self.stage, self.held()) {
            self.stage = Stage::Settled;
            self.active = Some(position);
            self.outbox.put(position, apply_ms);
        }
        if let Some(preparation) = self.queued.take() {
            self.start_preparing(preparation, effects);
        }
    }
}
