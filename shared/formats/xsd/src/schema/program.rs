//! Content models, compiled to an NFA over element names.
//!
//! All states are simulated at once, so the work per element is bounded by the automaton's size for
//! any schema. Repeated elements use counters; repeated groups are unrolled.

use crate::{
    name::Name,
    schema::{ElementId, Schema, Wildcard},
};

/// Maximum number of steps per automaton.
const STEPS_MAX: usize = 8192;

/// Maximum number of simultaneously active states.
const STATES_MAX: usize = 4096;

/// Maximum number of elements listed in a message.
const EXPECTED_MAX: usize = 8;

/// `minOccurs` and `maxOccurs`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Occurs {
    pub(crate) min: u32,
    /// `None` is unbounded.
    pub(crate) max: Option<u32>,
}

/// A part of a content model.
#[derive(Clone, Debug)]
pub(crate) struct Particle {
    pub(crate) occurs: Occurs,
    pub(crate) term: Term,
}

/// The repeated term of a particle.
#[derive(Clone, Debug)]
pub(crate) enum Term {
    Element(ElementId),
    Any(Wildcard),
    Sequence(Vec<Particle>),
    Choice(Vec<Particle>),
    All(Vec<Particle>),
}

impl Particle {
    /// How many parts it has, itself included.
    pub(crate) fn size(&self) -> usize {
        match &self.term {
            Term::Element(_) | Term::Any(_) => 1,
            Term::Sequence(parts) | Term::Choice(parts) | Term::All(parts) => {
                1 + parts.iter().map(Self::size).sum::<usize>()
            }
        }
    }
}

/// A term that matches one element.
#[derive(Clone, Debug)]
pub(crate) enum Leaf {
    Element(ElementId),
    Any(Wildcard),
}

#[derive(Debug)]
enum Instruction {
    /// Consumes elements, then continues at the given step.
    Take(Leaf, Occurs, usize),
    /// Continues at all of these steps.
    Split(Vec<usize>),
    Accept,
}

/// A compiled content model.
#[derive(Debug)]
pub(crate) struct Program {
    steps: Vec<Instruction>,
    start: usize,
}

/// The active states, each with its repetition count.
#[derive(Clone, Debug)]
pub(crate) struct StateSet {
    states: Vec<(usize, u32)>,
    /// Whether the content may end here.
    pub(crate) may_end: bool,
}

impl Program {
    /// Compiles a content model.
    ///
    /// # Errors
    /// It becomes too large.
    pub(crate) fn compile(particle: &Particle) -> Result<Self, String> {
        let mut program = Self {
            steps: vec![Instruction::Accept],
            start: 0,
        };
        program.start = program.repeat(particle, 0)?;
        Ok(program)
    }

    /// Emits the steps of a particle that continues at `next`. The automaton is built backwards.
    fn repeat(&mut self, particle: &Particle, next: usize) -> Result<usize, String> {
        let Occurs { min, max } = particle.occurs;
        if max == Some(0) {
            return Ok(next);
        }
        let leaf = match &particle.term {
            Term::Element(id) => Some(Leaf::Element(*id)),
            Term::Any(wildcard) => Some(Leaf::Any(wildcard.clone())),
            _ => None,
        };
        if let Some(leaf) = leaf {
            let take = self.add(Instruction::Take(leaf, particle.occurs, next))?;
            return if min == 0 {
                self.add(Instruction::Split(vec![take, next]))
            } else {
                Ok(take)
            };
        }
        let mut entry = next;
        match max {
            None => {
                // Allocate the loop's split first, so that its body can point to it.
                let split = self.add(Instruction::Split(Vec::new()))?;
                let body = self.once(&particle.term, split)?;
                self.steps[split] = Instruction::Split(vec![body, next]);
                entry = split;
                if min > 0 {
                    entry = body;
                    entry = self.times(&particle.term, min - 1, entry)?;
                }
            }
            Some(max) => {
                for _ in min..max {
                    let body = self.once(&particle.term, entry)?;
                    if body == entry {
                        break;
                    }
                    entry = self.add(Instruction::Split(vec![body, next]))?;
                }
                entry = self.times(&particle.term, min, entry)?;
            }
        }
        Ok(entry)
    }

    fn times(&mut self, term: &Term, count: u32, next: usize) -> Result<usize, String> {
        let mut entry = next;
        for _ in 0..count {
            let body = self.once(term, entry)?;
            if body == entry {
                // Repeating an empty term adds nothing.
                break;
            }
            entry = body;
        }
        Ok(entry)
    }

    fn once(&mut self, term: &Term, next: usize) -> Result<usize, String> {
        match term {
            Term::Sequence(parts) => {
                let mut entry = next;
                for part in parts.iter().rev() {
                    entry = self.repeat(part, entry)?;
                }
                Ok(entry)
            }
            Term::Choice(parts) => {
                let entries = parts.iter().map(|part| self.repeat(part, next));
                let entries = entries.collect::<Result<Vec<_>, _>>()?;
                self.add(Instruction::Split(entries))
            }
            Term::Element(_) | Term::Any(_) | Term::All(_) => {
                Err("an all group below another group".to_owned())
            }
        }
    }

    fn add(&mut self, step: Instruction) -> Result<usize, String> {
        if self.steps.len() >= STEPS_MAX {
            return Err(format!("a content model of more than {STEPS_MAX} steps"));
        }
        self.steps.push(step);
        Ok(self.steps.len() - 1)
    }

    /// Returns the initial states.
    pub(crate) fn begin(&self) -> StateSet {
        let mut states = StateSet {
            states: Vec::new(),
            may_end: false,
        };
        self.enter(self.start, &mut states);
        states
    }

    /// Follows splits from a step.
    fn enter(&self, start: usize, into: &mut StateSet) {
        let mut pending = vec![start];
        let mut seen = vec![false; self.steps.len()];
        while let Some(step) = pending.pop() {
            if std::mem::replace(&mut seen[step], true) {
                continue;
            }
            match &self.steps[step] {
                Instruction::Accept => into.may_end = true,
                Instruction::Split(entries) => pending.extend(entries.iter().rev()),
                Instruction::Take(..) => into.add(step, 0),
            }
        }
    }

    /// Consumes an element, returning the next states and the leaf that matched.
    ///
    /// # Errors
    /// The names of the expected elements.
    pub(crate) fn read(
        &self,
        states: &StateSet,
        name: &Name,
        schema: &Schema,
    ) -> Result<(StateSet, Leaf), String> {
        let mut next = StateSet {
            states: Vec::with_capacity(states.states.len()),
            may_end: false,
        };
        let mut taken: Option<Leaf> = None;
        for (step, count) in &states.states {
            let Instruction::Take(leaf, occurs, then) = &self.steps[*step] else {
                continue;
            };
            let matched = match leaf {
                Leaf::Element(id) => schema.find_substitute(*id, name).map(Leaf::Element),
                Leaf::Any(wildcard) => wildcard.admits(name).then(|| leaf.clone()),
            };
            let Some(found) = matched else {
                continue;
            };
            // A declaration takes precedence over a wildcard.
            if taken.is_none() || matches!(taken, Some(Leaf::Any(_))) {
                taken = Some(found);
            }
            let count = count.saturating_add(1);
            if occurs.max.is_none_or(|max| count < max) {
                // If unbounded, counting beyond the minimum is unnecessary.
                let capped = if occurs.max.is_none() {
                    count.min(occurs.min)
                } else {
                    count
                };
                next.add(*step, capped);
            }
            if count >= occurs.min {
                self.enter(*then, &mut next);
            }
        }
        match taken {
            Some(leaf) => Ok((next, leaf)),
            None => Err(self.expected(states, schema)),
        }
    }

    /// Describes the elements that could follow, for error messages.
    pub(crate) fn expected(&self, states: &StateSet, schema: &Schema) -> String {
        let mut names: Vec<String> = Vec::new();
        for (step, _) in &states.states {
            let Instruction::Take(leaf, ..) = &self.steps[*step] else {
                continue;
            };
            let name = match leaf {
                Leaf::Element(id) => schema.element(*id).name.local.to_string(),
                Leaf::Any(_) => "an element of another namespace".to_owned(),
            };
            if !names.contains(&name) {
                names.push(name);
            }
            if names.len() > EXPECTED_MAX {
                names.pop();
                names.push("…".to_owned());
                break;
            }
        }
        if states.may_end {
            names.push("the end".to_owned());
        }
        names.join(" or ")
    }
}

impl StateSet {
    fn add(&mut self, step: usize, count: u32) {
        if self.states.len() < STATES_MAX && !self.states.contains(&(step, count)) {
            self.states.push((step, count));
        }
    }
}
