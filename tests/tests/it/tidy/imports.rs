//! Finds import cycles between sibling modules from their `crate::` and `super::` paths.
//!
//! An item that is imported through its parent's re-export counts as the parent's.

use std::collections::{BTreeMap, BTreeSet};

/// A source file up to its inline test module.
pub(super) fn without_tests(source: &str) -> &str {
    source
        .split("#[cfg(test)]\nmod tests {")
        .next()
        .unwrap_or(source)
}

/// Each group of siblings that import each other, given a crate's files by relative name.
pub(super) fn cycles(files: impl Iterator<Item = (String, String)>) -> BTreeSet<String> {
    let mut edges: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    for (name, source) in files.filter(|(name, _)| !name.contains("tests")) {
        let module: Vec<_> = name
            .trim_end_matches(".rs")
            .trim_end_matches("/mod")
            .split('/')
            .collect();
        let lines = without_tests(&source).lines().map(str::trim);
        let code: Vec<_> = lines.filter(|line| !line.starts_with("//")).collect();
        let code = code.join(" ");
        let mut paths = Vec::new();
        for (at, _) in code
            .match_indices("crate::")
            .chain(code.match_indices("super::"))
        {
            if !code[..at].ends_with("::") {
                expand(&code[at..], module.clone(), &mut paths);
            }
        }
        for path in paths {
            if let Some(fork) = module.iter().zip(&path).position(|(a, b)| a != b) {
                edges
                    .entry(module[..=fork].join("/"))
                    .or_default()
                    .insert(path[..=fork].join("/"));
            }
        }
    }
    let reachable = |from: &String| {
        let (mut seen, mut open) = (BTreeSet::new(), vec![from.clone()]);
        while let Some(module) = open.pop() {
            let next = edges.get(&module).into_iter().flatten();
            open.extend(next.filter(|it| seen.insert((*it).clone())).cloned());
        }
        seen
    };
    let cycle = |module| {
        let members = reachable(module)
            .into_iter()
            .filter(|it| reachable(it).contains(module));
        members.collect::<Vec<_>>().join(", ")
    };
    edges
        .keys()
        .map(cycle)
        .filter(|it| !it.is_empty())
        .collect()
}

/// Appends the absolute paths of the use tree at the start of `code`, and returns the code after it.
fn expand<'a>(code: &'a str, mut path: Vec<&'a str>, paths: &mut Vec<Vec<&'a str>>) -> &'a str {
    let mut code = code.trim_start();
    if code.starts_with('{') {
        while code.starts_with(['{', ',']) {
            code = expand(&code[1..], path.clone(), paths)
                .trim_start_matches(|c| c != ',' && c != '}');
        }
        return code.strip_prefix('}').unwrap_or(code);
    }
    let end = code.find(|c: char| c != '_' && !c.is_alphanumeric());
    let (segment, rest) = code.split_at(end.unwrap_or(code.len()));
    match segment {
        "crate" => path.clear(),
        "super" => drop(path.pop()),
        name => path.push(name),
    }
    if let Some(rest) = rest.strip_prefix("::") {
        return expand(rest, path, paths);
    }
    paths.push(path);
    rest
}

#[test]
fn a_cycle_is_found_through_nested_imports_and_submodules() {
    let files = [
        (
            "x/a.rs",
            "use super::{\n    d::{self, D as E},\n    b::B,\n};",
        ),
        ("x/b/inner.rs", "fn f() { super::super::c::g() }"),
        ("x/c/mod.rs", "use crate::x::a::*;"),
        (
            "x/d.rs",
            "// super::a\n#[cfg(test)]\nmod tests { use crate::x::a; }",
        ),
    ];
    let files = files.map(|(name, source)| (name.to_owned(), source.to_owned()));
    assert_eq!(Vec::from_iter(cycles(files.into_iter())), ["x/a, x/b, x/c"]);
}
