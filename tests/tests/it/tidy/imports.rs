//! Finds import cycles between sibling modules from their `crate::` and `super::` paths.
//!
//! An item that is imported through a re-export belongs to the module that defines it.

use std::collections::{BTreeMap, BTreeSet};

/// The segments of a path from the crate root.
type Path<'a> = Vec<&'a str>;

/// One leaf of a use tree.
struct Import<'a> {
    path: Path<'a>,
    /// The name that it binds, which is `*` for a glob.
    name: &'a str,
}

struct Module<'a> {
    /// The paths that begin with `crate::` or `super::`, anywhere in its code.
    used: Vec<Import<'a>>,
    /// Its top-level `use` declarations. Child modules can import even the private ones.
    bindings: Vec<Import<'a>>,
    /// The names of its items.
    defined: BTreeSet<&'a str>,
}

/// A source file up to its inline test module.
pub(super) fn without_tests(source: &str) -> &str {
    source
        .split("#[cfg(test)]\nmod tests {")
        .next()
        .unwrap_or(source)
}

/// Each group of siblings that import each other, given a crate's files by relative name.
pub(super) fn cycles(files: impl Iterator<Item = (String, String)>) -> BTreeSet<String> {
    let files = files.filter(|(name, _)| !name.contains("tests"));
    let files = Vec::from_iter(files.map(|(name, source)| (name, code(&source))));
    let mut modules = BTreeMap::new();
    for (name, code) in &files {
        let mut path = Vec::from_iter(name.trim_end_matches(".rs").split('/'));
        path.pop_if(|last| ["mod", "lib", "main"].contains(last));
        modules.insert(path.clone(), Module::parse(&path, code));
    }
    let mut edges: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    for (from, module) in &modules {
        for import in &module.used {
            let to = resolve(&modules, &import.path);
            if let Some(fork) = from.iter().zip(&to).position(|(a, b)| a != b) {
                let targets = edges.entry(from[..=fork].join("/")).or_default();
                targets.insert(to[..=fork].join("/"));
            }
        }
    }
    let reachable = |from: &String| {
        let mut seen = BTreeSet::new();
        let mut open = vec![from.clone()];
        while let Some(module) = open.pop() {
            let next = edges.get(&module).into_iter().flatten();
            open.extend(next.filter(|to| seen.insert((*to).clone())).cloned());
        }
        seen
    };
    let cycle = |module| {
        let members = reachable(module)
            .into_iter()
            .filter(|other| reachable(other).contains(module));
        members.collect::<Vec<_>>().join(", ")
    };
    let cycles = edges.keys().map(cycle);
    cycles.filter(|members| !members.is_empty()).collect()
}

/// A source file without its tests and comment lines.
fn code(source: &str) -> String {
    let lines = without_tests(source).lines();
    let lines = lines.filter(|line| !line.trim_start().starts_with("//"));
    lines.map(|line| format!("\n{line}")).collect()
}

impl<'a> Module<'a> {
    fn parse(path: &Path<'a>, code: &'a str) -> Self {
        let mut used = Vec::new();
        for prefix in ["crate::", "super::"] {
            for (start, _) in code.match_indices(prefix) {
                if !code[..start].ends_with("::") {
                    expand(&code[start..], path.clone(), &mut used);
                }
            }
        }
        let mut bindings = Vec::new();
        for prefix in [
            "\nuse ",
            "\npub use ",
            "\npub(crate) use ",
            "\npub(super) use ",
        ] {
            for (start, _) in code.match_indices(prefix) {
                expand(&code[start + prefix.len()..], path.clone(), &mut bindings);
            }
        }
        let mut defined = BTreeSet::new();
        for keyword in [" struct ", " enum ", " trait ", " type ", " const ", " fn "] {
            let names = code.split(keyword).skip(1);
            defined.extend(names.map(|rest| split_name(rest).0));
        }
        Self {
            used,
            bindings,
            defined,
        }
    }
}

/// Follows re-exports to the path of an item's definition.
fn resolve<'a>(modules: &BTreeMap<Path<'a>, Module<'a>>, path: &Path<'a>) -> Path<'a> {
    let Some(end) = (0..path.len()).find(|end| !modules.contains_key(&path[..=*end])) else {
        return path.clone();
    };
    let name = path[end];
    let bindings = modules.get(&path[..end]).map(|module| &module.bindings);
    for binding in bindings.into_iter().flatten() {
        let mut target = binding.path.clone();
        if binding.name == "*" {
            target.pop();
            let module = modules.get(&target);
            if module.is_some_and(|module| module.defined.contains(name)) {
                return target;
            }
        } else if binding.name == name
            && !path.starts_with(&target)
            && !target.starts_with(&path[..=end])
        {
            return resolve(modules, &target);
        }
    }
    path.clone()
}

/// Appends the leaves of the use tree at the start of `code`, and returns the code after it.
fn expand<'a>(code: &'a str, mut path: Path<'a>, imports: &mut Vec<Import<'a>>) -> &'a str {
    let mut code = code.trim_start();
    if code.starts_with('{') {
        while code.starts_with(['{', ',']) {
            code = expand(&code[1..], path.clone(), imports).trim_start();
        }
        return code.strip_prefix('}').unwrap_or(code);
    }
    let (segment, rest) = match code.strip_prefix('*') {
        Some(rest) => ("*", rest),
        None => split_name(code),
    };
    match segment {
        // A list may end with a comma.
        "" => return rest,
        "crate" => path.clear(),
        "super" => drop(path.pop()),
        "self" => {}
        name => path.push(name),
    }
    if let Some(rest) = rest.strip_prefix("::") {
        return expand(rest, path, imports);
    }
    let (name, rest) = match rest.strip_prefix(" as ") {
        Some(alias) => split_name(alias),
        None => (path.last().copied().unwrap_or_default(), rest),
    };
    imports.push(Import { path, name });
    rest
}

/// Splits the code after its first identifier.
fn split_name(code: &str) -> (&str, &str) {
    let end = code.find(|next: char| next != '_' && !next.is_alphanumeric());
    code.split_at(end.unwrap_or(code.len()))
}

fn cycles_of(files: &[(&str, &str)]) -> Vec<String> {
    let owned = |(name, source): &(&str, &str)| (name.to_string(), source.to_string());
    Vec::from_iter(cycles(files.iter().map(owned)))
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
    assert_eq!(cycles_of(&files), ["x/a, x/b, x/c"]);
}

#[test]
fn a_cycle_is_found_through_re_exports() {
    let files = [
        ("lib.rs", "pub use a::A as Alias;\npub use b::B;\nuse c::*;"),
        ("a.rs", "use crate::B;"),
        ("b/mod.rs", "pub use inner::B;"),
        ("b/inner.rs", "use crate::C;"),
        ("c.rs", "pub struct C(crate::Alias);"),
        ("d.rs", "use crate::{B, C};"),
    ];
    assert_eq!(cycles_of(&files), ["a, b, c"]);
}
