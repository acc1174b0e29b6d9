//! Name constraints (RFC 5280, section 4.2.1.10).

use super::der::{self, SEQUENCE};
use super::name::{self, IP, Name, URI};

#[derive(Clone, Debug, Default)]
pub(super) struct NameConstraints {
    permitted: Vec<Name>,
    excluded: Vec<Name>,
}

impl NameConstraints {
    pub(super) fn read(bytes: &[u8]) -> Option<Self> {
        let (permitted, excluded) = match der::elements(der::only(SEQUENCE, bytes)?)?[..] {
            [(0xa0, permitted), (0xa1, excluded)] => (permitted, excluded),
            [(0xa0, permitted)] => (permitted, &[][..]),
            [(0xa1, excluded)] => (&[][..], excluded),
            _ => return None,
        };
        Some(Self {
            permitted: der::each(SEQUENCE, permitted, subtree)?,
            excluded: der::each(SEQUENCE, excluded, subtree)?,
        })
    }

    pub(super) fn allow(&self, name: &Name) -> bool {
        let has_same_kind = |base: &&Name| base.kind() == name.kind();
        let mut permitted = self.permitted.iter().filter(has_same_kind).peekable();
        let mut excluded = self.excluded.iter().filter(has_same_kind);
        (permitted.peek().is_none() || permitted.any(|base| contains(base, name)))
            && !excluded.any(|base| may_contain(base, name))
    }

    /// Combines the constraints of two CAs as Java's `GeneralSubtrees` does. That loses some names that both permit, and fails if a
    /// kind has none left. It also permits names that one CA forbids, so each CA's own constraints must be checked too.
    pub(super) fn merge_as_java(mut self, lower: &Self) -> Option<Self> {
        self.excluded.extend_from_slice(&lower.excluded);
        let all = [&self.permitted, &self.excluded, &lower.permitted];
        let bases = all.into_iter().flatten();
        if bases.filter(|base| matches!(base, Name::Opaque(_))).count() > 1 {
            return None;
        }
        if self.permitted.is_empty() {
            self.permitted.clone_from(&lower.permitted);
        } else if !lower.permitted.is_empty() {
            self.permitted = intersect(&widest(&self.permitted), &widest(&lower.permitted))?;
        }
        let is_excluded = |name: &Name| self.excluded.iter().any(|base| contains(base, name));
        self.permitted.retain(|base| !is_excluded(base));
        Some(self)
    }
}

/// Java supports no maximum, and only a minimum of zero.
fn subtree(content: &[u8]) -> Option<Name> {
    let ([base] | [base, (0x80, [0])]) = der::elements(content)?[..] else {
        return None;
    };
    match base {
        (URI, host) => name::ascii(host)
            .filter(|host| name::is_host_name(host.strip_prefix('.').unwrap_or(host)))
            .map(Name::Uri),
        (IP, address) if !matches!(address.len(), 8 | 32) || is_mapped(address) => None,
        base => Name::read(base),
    }
}

/// Whether `name`, which may itself be a subtree, is certainly within `base`.
fn contains(base: &Name, name: &Name) -> bool {
    let is_within = |base: &str, name: &str, separator: Option<char>| {
        name.strip_suffix(base).is_some_and(|rest| {
            rest.is_empty()
                || base.starts_with('.')
                || separator.is_some_and(|it| rest.ends_with(it))
        })
    };
    match (base, name) {
        (Name::Dns(_), Name::Dns(name)) if name.contains("..") => false,
        (Name::Ip(_), Name::Ip(name)) if is_mapped(name) => false,
        (Name::Dns(base), Name::Dns(name)) => is_within(base, name, Some('.')),
        (Name::Email(base), Name::Email(name)) if base.contains('@') => base == name,
        (Name::Email(base), Name::Email(name)) => is_within(base, name, Some('@')),
        (Name::Uri(base), Name::Uri(name)) => is_within(base, name, None),
        (Name::Directory(base), Name::Directory(name)) => name.starts_with(base, false),
        (Name::Ip(base), Name::Ip(name)) => {
            let (network, mask) = base.split_at(base.len() / 2);
            let is_subnet = name.len() == base.len() && masked(&name[mask.len()..], mask) == mask;
            (is_subnet || name.len() == mask.len()) && masked(name, mask) == network
        }
        _ => false,
    }
}

/// Whether `base` may be meant to exclude `name`, which has the same kind.
fn may_contain(base: &Name, name: &Name) -> bool {
    match (base, name) {
        (Name::Opaque(_), _) | (_, Name::Opaque(_)) => true,
        (Name::Dns(base), _) if base.is_empty() => true,
        (Name::Dns(base), Name::Dns(name)) if name.contains('*') || name.contains("..") => {
            let mut labels = name.rsplit('.');
            base.rsplit('.').all(|excluded| {
                labels.next().is_some_and(|label| {
                    label == excluded || label.contains('*') || excluded.is_empty()
                })
            })
        }
        (Name::Ip(_), Name::Ip(name)) if is_mapped(name) => true,
        (Name::Directory(base), Name::Directory(name)) => name.starts_with(base, true),
        (Name::Ip(base), Name::Ip(_)) => {
            let (network, mask) = base.split_at(base.len() / 2);
            contains(&Name::Ip([&masked(network, mask), mask].concat()), name)
        }
        _ => contains(base, name),
    }
}

/// JDKs disagree on whether the IPv4 or the IPv6 constraints apply to an IPv4-mapped address.
fn is_mapped(address: &[u8]) -> bool {
    address.starts_with(&0xffff_u128.to_be_bytes()[4..])
}

fn masked(bytes: &[u8], mask: &[u8]) -> Vec<u8> {
    let pairs = bytes.iter().zip(mask);
    pairs.map(|(byte, mask)| byte & mask).collect()
}

/// The subtrees that are not within another. Of equal ones, the last remains.
fn widest(bases: &[Name]) -> Vec<Name> {
    let mut widest: Vec<Name> = Vec::new();
    for base in bases {
        widest.retain(|earlier| !contains(base, earlier));
        if !widest.iter().any(|earlier| contains(earlier, base)) {
            widest.push(base.clone());
        }
    }
    widest
}

fn intersect(upper: &[Name], lower: &[Name]) -> Option<Vec<Name>> {
    let first_overlap = |base: &Name| {
        let mut others = lower.iter();
        others.find(|other| contains(base, other) || contains(other, base))
    };
    let (mut kept, mut narrowed) = (Vec::new(), Vec::new());
    for (index, base) in upper.iter().enumerate() {
        let has_same_kind = |other: &Name| other.kind() == base.kind();
        match first_overlap(base) {
            Some(other) if !contains(other, base) => narrowed.push(other.clone()),
            None if lower.iter().any(has_same_kind) => {
                let mut remaining = kept.iter().chain(&upper[index..]);
                remaining.find(|other| has_same_kind(other) && first_overlap(other).is_some())?;
            }
            _ => kept.push(base.clone()),
        }
    }
    kept.append(&mut narrowed);
    for base in lower {
        if kept.iter().all(|other| other.kind() != base.kind()) {
            kept.push(base.clone());
        }
    }
    Some(kept)
}
