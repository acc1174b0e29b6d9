//! Structural rules for the source code.

mod imports;

use crate::support::root;
use fencepost_spec::rules::Rule;
use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

fn sources(folder: &str) -> Vec<PathBuf> {
    let mut folders = vec![root().join(folder)];
    let mut found = Vec::new();
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(&folder).expect("the directory exists") {
            let path = entry.expect("an entry").path();
            if path.is_dir() {
                folders.push(path);
            } else if path.extension().is_some_and(|e| e == "rs") {
                found.push(path);
            }
        }
    }
    found.sort();
    assert!(!found.is_empty(), "{folder} has no sources");
    found
}

fn text(path: &Path) -> String {
    fs::read_to_string(path).expect("a UTF-8 source file")
}

#[test]
fn spec_and_impl_never_import_each_other() {
    for path in ["spec/src", "spec/models/src"].map(sources).concat() {
        let text = text(&path);
        assert!(!text.contains("use fencepost::"), "{}", path.display());
    }
    for path in sources("impl/src") {
        assert!(
            !text(&path).contains("fencepost_spec"),
            "{}",
            path.display()
        );
    }
}

/// `spec` and `impl` stand alone, `conformance` uses both, and the programs in `checker` use all three.
#[test]
fn crates_depend_only_on_lower_folders() {
    // Libraries without a command, which the models and the comparisons need.
    let shared = ["checker/search", "checker/junit", "checker/proof"];
    let output = Command::new(env!("CARGO"))
        .current_dir(root())
        .args(["metadata", "--no-deps", "--offline", "--format-version=1"])
        .output()
        .expect("cargo runs");
    let metadata: serde_json::Value = serde_json::from_slice(&output.stdout).expect("JSON");
    let workspace = metadata["workspace_root"].as_str().expect("a path");
    let relative = |path: &serde_json::Value| {
        let path = path.as_str()?.strip_prefix(workspace)?;
        Some(path.trim_start_matches('/').to_owned())
    };
    let top = |path: &str| path.split('/').next().unwrap_or_default().to_owned();
    for package in metadata["packages"].as_array().expect("packages") {
        let from = relative(&package["manifest_path"]).expect("a member");
        let is_shared = shared.iter().any(|it| from.starts_with(it));
        let allowed: &[_] = match top(&from).as_str() {
            _ if is_shared => &["spec"],
            "spec" => &["spec"],
            "impl" => &["impl"],
            "conformance" => &["spec", "impl", "conformance"],
            "checker" => &["spec", "impl", "conformance", "checker"],
            _ => continue,
        };
        let dependencies = package["dependencies"].as_array().expect("a list").iter();
        let linked = dependencies.filter(|it| it["kind"] != "dev");
        for to in linked.filter_map(|it| relative(&it["path"])) {
            let may_use_shared = top(&from) != "impl" && shared.contains(&to.as_str());
            assert!(
                may_use_shared || allowed.contains(&top(&to).as_str()),
                "{from}: {to}"
            );
        }
    }
}

/// The methods that the server calls and the simulator does not, with the reason.
const SERVER_ONLY: &[(&str, &[&str])] = &[
    (
        "they serve metrics and recordings",
        &[
            "flush_watch",
            "leader_node",
            "take_shard_times",
            "unanswered",
        ],
    ),
    (
        "they only choose a thread",
        &["may_recompress", "takes_long"],
    ),
    ("`Unchecked::read` wraps it", &["read_in"]),
];

/// The simulator stands in for the server's threads. Code behind an entry point that only those call would get no seeds.
#[test]
fn the_simulator_uses_the_entry_points_of_the_server() {
    let [server, simulator] = ["impl/broker/src/server", "impl/simulation/src"]
        .map(|folder| String::from_iter(sources(folder).iter().map(|path| text(path))));
    let files = "broker/src/node/mod broker/src/cluster/member broker/src/commit/mod broker/src/maintenance/mod broker/src/state/checks \
                 broker/src/state/jobs cluster/src/engine storage/src/journal/writer";
    let code = String::from_iter(
        files
            .split(' ')
            .map(|file| text(&root().join(format!("impl/{file}.rs")))),
    );
    let public = code.lines().filter(|line| line.starts_with("    pub"));
    let names = public.filter_map(|line| line.split_once(" fn ")?.1.split('(').next());
    let calls = |code: &str, name| {
        [
            format!(".{name}("),
            format!("::{name}("),
            format!("::{name})"),
        ]
        .iter()
        .any(|call| code.contains(call))
    };
    let unshared = names.filter(|name| calls(&server, *name) && !calls(&simulator, *name));
    let excused = SERVER_ONLY
        .iter()
        .flat_map(|(_, names)| names.iter().copied());
    assert_eq!(BTreeSet::from_iter(unshared), excused.collect());
}

/// Modules of `conformance`, each of which uses only those before it.
const CONFORMANCE: [&str; 4] = ["answers", "oracle", "suite", "recording"];

#[test]
fn the_modules_of_conformance_depend_one_way() {
    for (index, module) in CONFORMANCE.iter().enumerate() {
        for path in sources(&format!("conformance/src/{module}")) {
            for used in text(&path).split("crate::").skip(1) {
                let end = used.find(|c: char| c != '_' && !c.is_alphanumeric());
                let used = &used[..end.unwrap_or(used.len())];
                let allowed = CONFORMANCE[..=index].contains(&used);
                assert!(allowed, "{} uses crate::{used}", path.display());
            }
        }
    }
}

/// The `src` directory of every crate.
fn crates() -> BTreeSet<String> {
    let files = [
        "checker",
        "conformance",
        "impl",
        "spec",
        "tests/src",
        "tests/faults/src",
    ]
    .map(sources);
    let mut folders = BTreeSet::new();
    for file in files.concat() {
        if file.ends_with("src/lib.rs") || file.ends_with("src/main.rs") {
            let folder = file
                .parent()
                .and_then(|path| path.strip_prefix(root()).ok());
            folders.insert(folder.expect("a source").to_string_lossy().into_owned());
        }
    }
    folders
}

#[test]
fn sibling_modules_have_no_import_cycles() {
    let mut found = Vec::new();
    for folder in &crates() {
        let files = sources(folder).into_iter().map(|path| {
            let name = path.strip_prefix(root().join(folder)).expect("a source");
            (name.to_string_lossy().into_owned(), text(&path))
        });
        for cycle in imports::cycles(files) {
            found.push(format!("{folder}: {cycle}"));
        }
    }
    assert!(found.is_empty(), "{found:#?}");
}

/// Lockstep needs no wire protocol, so an edit to a state machine reaches its tests without rebuilding the codec.
#[test]
fn lockstep_needs_neither_codec_nor_broker() {
    let manifest = text(&root().join("conformance/lockstep/Cargo.toml"));
    for package in [
        "kafka-protocol",
        "fencepost-broker",
        "fencepost-conformance",
    ] {
        assert!(!manifest.contains(package), "{package}");
    }
}

/// Packages with the features that they are built with.
fn built(arguments: &[&str]) -> BTreeSet<String> {
    let cargo = std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into());
    let output = Command::new(cargo)
        .current_dir(root())
        .args(["tree", "--locked", "--offline", "--prefix", "none"])
        .args(["--format", "{p} {f}", "--no-dedupe"])
        .args(arguments)
        .output()
        .expect("cargo runs");
    let description = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{description}");
    let lines = String::from_utf8_lossy(&output.stdout).into_owned();
    lines.lines().map(str::to_owned).collect()
}

/// A feature that only tests enable would make cargo rebuild that package and all its dependants.
#[test]
fn dev_dependencies_enable_no_extra_features() {
    let tests = built(&["--workspace", "--edges", "normal,build,dev"]);
    // Without a selection, cargo resolves both binaries together, as `cargo run --bin fencepost-model` does.
    for selection in [&[][..], &["--package", "fencepost-checker"]] {
        let program = built(&[selection, &["--edges", "normal,build"]].concat());
        assert!(program.len() > 100, "{program:?}");
        let again: Vec<_> = program.difference(&tests).collect();
        assert!(again.is_empty(), "{again:?}");
    }
}

/// `cargo test --workspace` must reuse what plain `cargo test` has built.
#[test]
fn the_main_tests_have_the_features_of_the_complete_suite() {
    let complete = built(&["--edges", "normal,build,dev", "--workspace"]);
    let main = built(&["--edges", "normal,build,dev"]);
    let built_again: Vec<_> = main.difference(&complete).collect();
    assert!(built_again.is_empty(), "{built_again:?}");
}

/// What `cargo build` compiles with these arguments, with the settings of each unit.
fn units(arguments: &[&str]) -> Vec<serde_json::Value> {
    let output = Command::new(env!("CARGO"))
        .current_dir(root())
        // Only this unstable option prints the resolved profiles. It builds nothing.
        .env("RUSTC_BOOTSTRAP", "1")
        .args(["build", "--unit-graph", "-Zunstable-options"])
        .args(["--locked", "--offline"])
        .args(arguments)
        .output()
        .expect("cargo runs");
    assert!(output.status.success(), "{output:?}");
    let graph: serde_json::Value = serde_json::from_slice(&output.stdout).expect("JSON");
    graph["units"].as_array().expect("units").clone()
}

#[test]
fn quick_test_reuses_the_libraries_of_the_first_command() {
    let first = ["--release", "--bin", "fencepost-model"];
    let quick = units(&[&first[..], &["--config", ".cargo/quick.toml"]].concat());
    let libraries = units(&first).into_iter();
    for unit in libraries.filter(|unit| unit["target"]["kind"][0] == "lib") {
        assert!(quick.contains(&unit), "{} is built again", unit["pkg_id"]);
    }
}

/// The profile inherits each level that `release` lowers to save compile time, unless it overrides that package too.
#[test]
fn the_whole_production_binary_is_optimized() {
    let units = units(&["--profile", "production", "--target", "host-tuple"]).into_iter();
    // With an explicit target, macros and build scripts have no platform.
    let linked = Vec::from_iter(
        units.filter(|unit| unit["mode"] == "build" && unit["platform"].is_string()),
    );
    assert!(linked.iter().any(|unit| unit["target"]["kind"][0] == "bin"));
    for unit in linked {
        assert_eq!(unit["profile"]["opt_level"], "3", "{}", unit["pkg_id"]);
        assert_eq!(unit["profile"]["lto"], "fat", "{}", unit["pkg_id"]);
    }
}

/// The first verdict must not wait for the broker's build.
#[test]
fn the_model_binary_depends_on_no_implementation_crate() {
    let packages = built(&[
        "--package",
        "fencepost-model-cli",
        "--edges",
        "normal,build",
    ]);
    let names = BTreeSet::from_iter(packages.iter().filter_map(|it| it.split(' ').next()));
    let ours = names.iter().filter_map(|it| it.strip_prefix("fencepost"));
    assert_eq!(
        Vec::from_iter(ours),
        [
            "-explorer",
            "-junit",
            "-model",
            "-model-cli",
            "-runs",
            "-search",
            "-spec",
            "-spec-models"
        ]
    );
    for heavy in ["kafka-protocol", "openraft", "ring", "rustls", "tokio"] {
        assert!(!names.contains(heavy), "{heavy}");
    }
}

/// `conform` and `replay` run the suite. The commands that operate on a user's cluster must not rely on it.
#[test]
fn administration_and_benchmarks_do_not_import_the_suite() {
    for package in ["fencepost-admin", "fencepost-bench"] {
        let packages = built(&["--package", package, "--edges", "normal"]);
        let has_suite = packages
            .iter()
            .any(|it| it.starts_with("fencepost-conformance "));
        assert!(!has_suite, "{package}");
    }
    let commands = root().join("checker/src/commands");
    for path in sources("checker/src/commands") {
        let name = path
            .strip_prefix(&commands)
            .expect("a source")
            .to_string_lossy();
        let runs_suite = name.starts_with("conform") || name.starts_with("replay");
        assert!(
            runs_suite || !text(&path).contains("conformance::suite"),
            "{name}"
        );
    }
}

#[test]
fn only_argument_handling_imports_clap() {
    let allowed = ["args", "args.rs", "main.rs", "completions.rs", "man.rs"];
    for path in ["checker", "conformance", "impl"]
        .into_iter()
        .flat_map(sources)
    {
        let name = path.strip_prefix(root()).expect("a source");
        let is_allowed = name.iter().any(|part| allowed.iter().any(|it| part == *it));
        assert!(
            is_allowed || !imports::without_tests(&text(&path)).contains("clap::"),
            "{}",
            name.display()
        );
    }
}

/// Lockstep identifies a production state by its hash, and branches by cloning it. A field that `Hash` skips, or that two clones
/// share, would make "bisimilar" false without a warning.
#[test]
fn state_machines_derive_hash_and_equality_and_have_no_interior_mutability() {
    let derived = ["Hash", "PartialEq", "Eq", "PartialOrd", "Ord"];
    let mutable = [
        "Cell",
        "RefCell",
        "OnceCell",
        "LazyCell",
        "Mutex",
        "RwLock",
        "OnceLock",
        "LazyLock",
        "atomic",
        "mpsc",
        "thread_local",
    ];
    for path in ["impl/src", "conformance/lockstep/src/actors"]
        .into_iter()
        .flat_map(sources)
    {
        for line in imports::without_tests(&text(&path)).lines() {
            let code = line.split("//").next().unwrap_or_default();
            let words = code.split(|c: char| c != '_' && !c.is_alphanumeric());
            let words = Vec::from_iter(words.filter(|word| !word.is_empty()));
            let is_by_hand = words
                .windows(2)
                .any(|pair| derived.contains(&pair[0]) && pair[1] == "for");
            let is_mutable = words.iter().any(|word| mutable.contains(word));
            assert!(!is_by_hand && !is_mutable, "{}: {line}", path.display());
        }
    }
}

/// A new state or request must break the build: decisions have no wildcard arm.
#[test]
fn transactional_decisions_have_no_wildcard() {
    let model = ["spec/src/actors".to_owned()];
    let production = ["coordinator", "partition", "client"].map(|it| format!("impl/src/{it}"));
    for folder in model.iter().chain(&production) {
        let is_test = |path: &PathBuf| {
            path.strip_prefix(root())
                .is_ok_and(|it| it.to_string_lossy().contains("tests"))
        };
        // These only route an input to its handler, and reject the inputs of other actors.
        let routes = |path: &PathBuf| path.ends_with("actor.rs") || path.ends_with("controller.rs");
        let files = sources(folder).into_iter();
        for path in files.filter(|path| !is_test(path) && !routes(path)) {
            for (number, line) in imports::without_tests(&text(&path)).lines().enumerate() {
                let wild = line.trim_start().starts_with("_ =>");
                assert!(!wild, "{}:{}", path.display(), number + 1);
            }
        }
    }
}

/// A handler that read a rule itself would hide an injected bug or a repair among Kafka's behaviour.
#[test]
fn only_deviations_read_the_rules_that_depart_from_kafka() {
    let kafkas_own = [
        "verification",
        "two_phase",
        "end_txn.guards_tv1",
        "end_txn.guards_tv2",
        "produce.window",
        "client.end_waits_for_registration",
        "allow.abort_in_flight",
    ];
    let rules = Rule::all().filter(|rule| !kafkas_own.contains(&rule.key));
    let fields = BTreeSet::from_iter(rules.filter_map(|rule| rule.key.rsplit('.').next()));
    for path in sources("spec/src/actors") {
        if path.ends_with("deviations.rs") {
            continue;
        }
        // The cell of the coverage table has the name of a rule.
        let text = text(&path).replace("out.cell", "");
        let code = text.lines().filter(|line| !line.trim().starts_with("//"));
        for after_dot in code.flat_map(|line| line.split('.').skip(1)) {
            let end = after_dot.find(|it: char| it != '_' && !it.is_alphanumeric());
            let (name, rest) = after_dot.split_at(end.unwrap_or(after_dot.len()));
            let reads_rule = fields.contains(name) && !rest.starts_with('(');
            assert!(!reads_rule, "{} reads {name}", path.display());
        }
    }
}

#[test]
fn sources_have_no_todo_or_dead_code_allowance() {
    let words = [
        "todo!(",
        "unimplemented!(",
        "TODO",
        "FIXME",
        "allow(dead_code",
        "allow(unused",
    ];
    for folder in ["spec", "impl", "checker", "conformance", "tests/src"] {
        for path in sources(folder) {
            let text = text(&path);
            for word in words {
                assert!(!text.contains(word), "{} has {word}", path.display());
            }
        }
    }
}
