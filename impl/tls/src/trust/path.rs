//! Validates one certification path whose signatures are already verified (RFC 5280, section 6.1).

use rustls::pki_types::UnixTime;

use super::certificate::Certificate;
use super::constraints::NameConstraints;
use super::name::Name;
use super::policies;
use crate::rejection::Rejection;

/// `path` starts with the peer's certificate, and ends below `anchor`. `host` is the name that it was matched with.
pub(super) fn validate(
    path: &[&Certificate],
    anchor: &Certificate,
    host: Option<&Name>,
    now: UnixTime,
) -> Result<(), Rejection> {
    let mut intermediates_below = 0;
    for ca in &path[1..] {
        if !ca.is_ca() {
            return Err(Rejection::UnknownIssuer);
        }
        ca.check_validity(now)
            .map_err(|_| Rejection::IntermediateExpired)?;
        if ca.extensions.max_intermediates < Some(intermediates_below) {
            return Err(Rejection::PathLength);
        }
        intermediates_below += usize::from(!ca.is_self_issued());
    }
    let mut downwards = Vec::new();
    for certificate in path.iter().rev() {
        if let Some(oid) = &certificate.extensions.unsupported_critical {
            return Err(Rejection::CriticalExtension(oid.clone()));
        }
        downwards.push((
            &certificate.extensions.policies,
            certificate.is_self_issued(),
        ));
    }
    policies::check(&downwards)?;
    check_names(path, anchor, host)
}

fn check_names(
    path: &[&Certificate],
    anchor: &Certificate,
    host: Option<&Name>,
) -> Result<(), Rejection> {
    let mut inherited: Vec<&NameConstraints> = Vec::new();
    let mut merged: Option<NameConstraints> = None;
    // Java ignores an anchor's constraints. We apply them (RFC 5937), but not to a common name that serves only as a principal.
    let of_anchor = anchor.extensions.constraints.as_ref();
    for (index, certificate) in path.iter().enumerate().rev() {
        let is_constrained = merged.is_some() || of_anchor.is_some();
        if is_constrained && (index == 0 || !certificate.is_self_issued()) {
            let mut names = certificate.names()?;
            // A wildcard can cover an excluded host.
            names.extend(host.filter(|_| index == 0).cloned());
            require(of_anchor, &names)?;
            names.extend(certificate.implied_names());
            require(inherited.iter().copied().chain(&merged), &names)?;
        }
        if let Some(own) = &certificate.extensions.constraints {
            inherited.push(own);
            merged = Some(match merged {
                Some(upper) => upper.merge_as_java(own).ok_or(Rejection::NameConstraints)?,
                None => own.clone(),
            });
        }
    }
    Ok(())
}

fn require<'a>(
    constraints: impl IntoIterator<Item = &'a NameConstraints>,
    names: &[Name],
) -> Result<(), Rejection> {
    let mut constraints = constraints.into_iter();
    match constraints.all(|constraints| names.iter().all(|name| constraints.allow(name))) {
        true => Ok(()),
        false => Err(Rejection::NameConstraints),
    }
}
