//! Many-sorted first-order logic, restricted as in Ivy so that every proof obligation is decidable.
//!
//! Terms have no quantifiers. The free variables of a formula are universally quantified, unless they are parameters of the
//! enclosing action. Only uninterpreted sorts and Bool are quantified, and no chain of functions leads from a sort back to itself.
//! An obligation therefore has finitely many ground instances, which are quantifier-free formulas over integers and bit vectors.

mod action;
mod evaluate;
pub(crate) mod smt;
mod term;

pub(crate) use action::{Action, Formula};
pub(crate) use evaluate::{Fact, Rejected, Structure};
pub use evaluate::{Value, pair};
pub(crate) use term::{FALSE, Kind, PHASES, Sort, Symbol, TRUE, Term, Variable, all, any, ite};
