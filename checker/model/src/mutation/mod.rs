//! Mutation analysis of the models: catalogued mutants, guards, and every alternative value of each rule.

pub(crate) mod candidate_runs;
pub(crate) mod guards;
pub(crate) mod killed;
pub(crate) mod mutants;
mod value;
pub(crate) mod values;
