//! Mutation analysis of the models: catalogued mutants, guards, and every alternative value of each rule.

pub mod grounds;
pub mod guards;
pub mod killed;
pub mod mutants;
mod value;
pub mod values;
