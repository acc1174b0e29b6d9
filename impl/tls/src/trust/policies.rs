//! Certificate policies (RFC 5280, section 6.1). Any policy is acceptable, so only the last level of the policy tree is kept.

use std::collections::BTreeSet;

use super::der::{self, OID, SEQUENCE};
use crate::rejection::Rejection;

const ANY_POLICY: &[u8] = &[0x55, 0x1d, 0x20, 0];

/// The policy extensions of one certificate.
#[derive(Debug, Default)]
pub(super) struct Policies {
    asserted: Vec<Vec<u8>>,
    has_critical_qualifiers: bool,
    /// From the issuer's policy to the subject's.
    mappings: Vec<(Vec<u8>, Vec<u8>)>,
    require_explicit: Option<usize>,
    inhibit_mapping: Option<usize>,
    pub(super) inhibit_any: Option<usize>,
}

impl Policies {
    pub(super) fn read_asserted(&mut self, content: &[u8], is_critical: bool) -> Option<()> {
        let qualifier = |content| der::content(OID, *der::elements(content)?.first()?);
        self.asserted = der::each(SEQUENCE, content, |policy| {
            let (oid, qualifiers) = match der::elements(policy)?[..] {
                [oid] => (oid, Vec::new()),
                [oid, (SEQUENCE, all @ [_, ..])] => (oid, der::each(SEQUENCE, all, qualifier)?),
                _ => return None,
            };
            let oid = der::content(OID, oid)?;
            self.has_critical_qualifiers |=
                is_critical && !qualifiers.is_empty() && oid != ANY_POLICY;
            Some(oid.to_vec())
        })?;
        Some(())
    }

    pub(super) fn read_mappings(&mut self, content: &[u8]) -> Option<()> {
        self.mappings = der::each(SEQUENCE, content, |pair| {
            match der::each(OID, pair, Some)?[..] {
                [ANY_POLICY, _] | [_, ANY_POLICY] => None,
                [from, to] => Some((from.to_vec(), to.to_vec())),
                _ => None,
            }
        })?;
        Some(())
    }

    pub(super) fn read_constraints(&mut self, content: &[u8]) -> Option<()> {
        for (tag, count) in der::elements(content)? {
            let field = match tag {
                0x80 => &mut self.require_explicit,
                0x81 => &mut self.inhibit_mapping,
                _ => return None,
            };
            if field.replace(der::count(count)?).is_some() {
                return None;
            }
        }
        Some(())
    }
}

/// `path` starts below the trust anchor, and says of each certificate whether it is self-issued.
pub(super) fn check(path: &[(&Policies, bool)]) -> Result<(), Rejection> {
    let mut expected = BTreeSet::from([ANY_POLICY]);
    // How many more certificates may lack a policy, map one, or assert anyPolicy.
    let (mut implicit, mut mapping, mut any) = (usize::MAX, usize::MAX, usize::MAX);
    for (index, (policies, is_self_issued)) in path.iter().enumerate() {
        let is_last = index + 1 == path.len();
        let is_counted = is_last || !is_self_issued;
        if policies.has_critical_qualifiers {
            return Err(Rejection::PolicyQualifiers);
        }
        let mut valid = BTreeSet::new();
        for policy in policies.asserted.iter().map(Vec::as_slice) {
            if policy == ANY_POLICY {
                if any > 0 || !is_counted {
                    valid.extend(&expected);
                }
            } else if expected.contains(policy) || expected.contains(ANY_POLICY) {
                valid.insert(policy);
            }
        }
        expected.clone_from(&valid);
        if !is_last {
            for (from, _) in &policies.mappings {
                expected.remove(&from[..]);
            }
            let mappings = policies.mappings.iter();
            let allowed = mappings.filter(|(from, _)| mapping > 0 && valid.contains(&from[..]));
            expected.extend(allowed.map(|(_, to)| &to[..]));
        }
        for (remaining, limit) in [
            (&mut implicit, policies.require_explicit),
            (&mut mapping, policies.inhibit_mapping),
            (&mut any, policies.inhibit_any),
        ] {
            let decremented = remaining.saturating_sub(is_counted.into());
            *remaining = decremented.min(limit.unwrap_or(usize::MAX));
        }
    }
    match implicit == 0 && expected.is_empty() {
        true => Err(Rejection::NoPolicy),
        false => Ok(()),
    }
}
