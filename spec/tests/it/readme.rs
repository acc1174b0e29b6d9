//! The README's links and its map from Kafka to the model stay correct.

use std::fs;
use std::path::Path;

const README: &str = include_str!("../../README.md");

/// The files that `text` links to, without anchors.
fn link_targets(text: &str) -> impl Iterator<Item = &str> {
    let after_labels = text.split("](").skip(1);
    after_labels.map(|it| it.split_once([')', '#']).expect("a closed link").0)
}

fn root() -> &'static Path {
    Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/.."))
}

#[test]
fn every_link_leads_to_a_file() {
    let missing = link_targets(README).filter(|it| !root().join(it).exists());
    assert_eq!(missing.collect::<Vec<_>>(), [""; 0]);
}

#[test]
fn every_mapped_function_exists_in_its_file() {
    let (_, map) = README.split_once("| Functions |\n").expect("the map");
    let mut functions = 0;
    for row in map.lines().skip(1).take_while(|it| it.starts_with('|')) {
        let file = link_targets(row).last().expect("a row links to a file");
        let source = fs::read_to_string(root().join(file)).expect("a source file");
        let names = row.rsplit('|').nth(1).expect("a last column");
        for name in names.split(',').map(|it| it.trim().trim_matches('`')) {
            let is_defined = ["(", "<"]
                .iter()
                .any(|next| source.contains(&format!("fn {name}{next}")));
            assert!(is_defined, "{file} has no function {name}");
            functions += 1;
        }
    }
    assert!(functions >= 60, "{functions}");
}
