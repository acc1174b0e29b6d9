//! Relative links and their anchors. External URLs are not fetched.

use std::path::PathBuf;

use fencepost_tests::program::root;

use crate::docs::page::{PAGES, Page, check_pages};

/// The anchor that GitHub gives a heading.
fn anchor_of(heading: &str) -> String {
    let mut anchor = heading.to_lowercase().replace(' ', "-");
    anchor.retain(|c| c.is_alphanumeric() || matches!(c, '-' | '_'));
    anchor
}

/// The file that `link` points to, if both the file and the anchor exist.
fn resolve(page: &Page, link: &str) -> Option<PathBuf> {
    let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
    let path = match file {
        "" => page.path.clone(),
        _ => page.path.parent()?.join(file).canonicalize().ok()?,
    };
    if !anchor.is_empty() {
        let target = PAGES.iter().find(|target| target.path == path)?;
        target.headings.iter().find(|it| anchor_of(it) == anchor)?;
    }
    Some(path)
}

#[test]
fn links_and_anchors_resolve() {
    check_pages(|page| {
        let relative = page.links.iter().filter(|link| !link.contains("://"));
        relative
            .filter(|link| resolve(page, link).is_none())
            .map(|link| format!("broken link {link}"))
            .collect()
    });
}

#[test]
fn the_index_links_to_every_page_of_the_manual() {
    let root = root().canonicalize().expect("the root exists");
    let index = root.join("docs/README.md");
    let index = PAGES.iter().find(|it| it.path == index);
    let index = index.expect("an index");
    let linked: Vec<_> = index
        .links
        .iter()
        .filter_map(|link| resolve(index, link))
        .collect();
    for page in PAGES
        .iter()
        .filter(|it| it.path.starts_with(root.join("docs")) && it.path != index.path)
    {
        assert!(
            linked.contains(&page.path),
            "no link to {}",
            page.path.display()
        );
    }
}
