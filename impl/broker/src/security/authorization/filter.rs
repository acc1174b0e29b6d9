//! The filters of DescribeAcls and DeleteAcls (KIP-140, KIP-290).

use super::acl::{Acl, Operation, PatternType, Permission, ResourceType};

/// The code that selects every value of an enum.
pub(crate) const ANY: i8 = 1;
/// The pattern type that selects the ACLs that apply to a name, including prefixes and the wildcard.
pub(crate) const MATCH: i8 = 2;

/// A filter as on the wire. `None` selects every value.
#[derive(Clone, Copy, Debug)]
pub(crate) struct AclFilter<'a> {
    pub(crate) resource_type: i8,
    pub(crate) name: Option<&'a str>,
    pub(crate) pattern_type: i8,
    pub(crate) principal: Option<&'a str>,
    pub(crate) host: Option<&'a str>,
    pub(crate) operation: i8,
    pub(crate) permission: i8,
}

impl AclFilter<'_> {
    pub(crate) fn codes(&self) -> [i8; 4] {
        [
            self.resource_type,
            self.pattern_type,
            self.operation,
            self.permission,
        ]
    }

    pub(crate) fn is_valid(&self) -> bool {
        (self.resource_type == ANY || ResourceType::from_code(self.resource_type).is_some())
            && (matches!(self.pattern_type, ANY | MATCH)
                || PatternType::from_code(self.pattern_type).is_some())
            && (self.operation == ANY || Operation::from_code(self.operation).is_some())
            && (self.permission == ANY || Permission::from_code(self.permission).is_some())
    }

    /// The resource type and name of every matching ACL, if the filter determines them.
    pub(super) fn resource(&self) -> Option<(ResourceType, &str)> {
        ResourceType::from_code(self.resource_type)
            .zip(self.name)
            .filter(|_| self.pattern_type != MATCH)
    }

    pub(crate) fn matches(&self, acl: &Acl) -> bool {
        let selects = |filter, code| filter == ANY || filter == code;
        selects(self.resource_type, acl.resource_type as i8)
            && selects(self.operation, acl.operation as i8)
            && selects(self.permission, acl.permission as i8)
            && self.principal.is_none_or(|it| it == acl.principal)
            && self.host.is_none_or(|it| it == acl.host)
            && match self.pattern_type {
                MATCH => self.name.is_none_or(|it| acl.matches_name(it)),
                other => {
                    selects(other, acl.pattern_type as i8)
                        && self.name.is_none_or(|it| it == acl.name)
                }
            }
    }
}
