//! A compiled schema: its components, its simple types, and the programs that match content.

mod components;
mod program;
mod simple;

pub use self::components::Schema;
pub(crate) use self::{
    components::{
        ANY_SIMPLE_TYPE, Attribute, AttributeUse, Complex, Constraint, Content, Element, ElementId,
        Namespaces, Process, Type, TypeId, Wildcard,
    },
    program::{Leaf, Occurs, Particle, Program, StateSet, Term},
    simple::{Bound, Facets, IdValue, Simple, Variety, normalized},
};
