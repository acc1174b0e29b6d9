//! ACL bindings and the resources that they protect.

use kafka_protocol::ResponseError;

use super::host::Host;

/// The name of the one cluster resource.
const CLUSTER_NAME: &str = "kafka-cluster";
/// As a literal pattern, it matches every name.
pub(super) const WILDCARD: &str = "*";

/// An enum that is numbered as on the wire and in the metadata log.
macro_rules! coded {
    ($name:ident: $($variant:ident = $code:literal),+) => {
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub(crate) enum $name {
            $($variant = $code),+
        }

        impl $name {
            pub(crate) fn from_code(code: i8) -> Option<Self> {
                match code {
                    $($code => Some(Self::$variant),)+
                    _ => None,
                }
            }
        }
    };
}

coded!(ResourceType: Topic = 2, Group = 3, Cluster = 4, TransactionalId = 5, DelegationToken = 6, User = 7);
coded!(PatternType: Literal = 3, Prefixed = 4);
coded!(Permission: Deny = 2, Allow = 3);
coded!(Operation:
    All = 2, Read = 3, Write = 4, Create = 5, Delete = 6, Alter = 7, Describe = 8, ClusterAction = 9, DescribeConfigs = 10,
    AlterConfigs = 11, IdempotentWrite = 12, CreateTokens = 13, DescribeTokens = 14, TwoPhaseCommit = 15
);

/// The resource that a request acts on.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Resource<'a> {
    Topic(&'a str),
    Group(&'a str),
    Cluster,
    TransactionalId(&'a str),
}

impl<'a> Resource<'a> {
    pub(super) fn parts(self) -> (ResourceType, &'a str) {
        match self {
            Self::Topic(name) => (ResourceType::Topic, name),
            Self::Group(name) => (ResourceType::Group, name),
            Self::Cluster => (ResourceType::Cluster, CLUSTER_NAME),
            Self::TransactionalId(name) => (ResourceType::TransactionalId, name),
        }
    }

    pub(super) fn error(self) -> ResponseError {
        match self {
            Self::Topic(_) => ResponseError::TopicAuthorizationFailed,
            Self::Group(_) => ResponseError::GroupAuthorizationFailed,
            Self::Cluster => ResponseError::ClusterAuthorizationFailed,
            Self::TransactionalId(_) => ResponseError::TransactionalIdAuthorizationFailed,
        }
    }

    /// The operations that `authorized_operations` fields report (KIP-430).
    #[rustfmt::skip]
    pub(super) fn operations(self) -> &'static [Operation] {
        use Operation::*;
        match self {
            Self::Topic(_) => &[Read, Write, Create, Delete, Alter, Describe, DescribeConfigs, AlterConfigs],
            Self::Group(_) => &[Read, Delete, Describe, DescribeConfigs, AlterConfigs],
            Self::Cluster => &[Create, Alter, Describe, ClusterAction, DescribeConfigs, AlterConfigs, IdempotentWrite],
            Self::TransactionalId(_) => &[Write, Describe, TwoPhaseCommit],
        }
    }
}

/// An ACL binding. Lookups rely on the order of the first three fields.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Acl {
    pub(crate) principal: String,
    pub(crate) resource_type: ResourceType,
    pub(crate) name: String,
    pub(crate) pattern_type: PatternType,
    pub(crate) host: String,
    pub(crate) operation: Operation,
    pub(crate) permission: Permission,
}

impl Acl {
    pub(crate) fn validate(&self) -> Result<(), &'static str> {
        if self.resource_type == ResourceType::Cluster && self.name != CLUSTER_NAME {
            Err("The cluster resource must be named kafka-cluster.")
        } else if self.name.is_empty() {
            Err("The resource name is empty.")
        } else if !self.principal.contains(':') {
            Err("The principal must have the form TYPE:NAME, such as User:alice.")
        } else if self.host.is_empty()
            || (self.host.contains('/') && Host::parse(&self.host).is_none())
        {
            Err("The host must be an IP address, a CIDR range or *.")
        } else {
            Ok(())
        }
    }

    pub(super) fn matches_name(&self, name: &str) -> bool {
        match self.pattern_type {
            PatternType::Literal => self.name == name || self.name == WILDCARD,
            PatternType::Prefixed => name.starts_with(&self.name),
        }
    }

    /// Only an Allow implies other operations.
    pub(super) fn covers(&self, requested: Operation) -> bool {
        use Operation::*;
        let implies = matches!(
            (self.operation, requested),
            (Read | Write | Delete | Alter, Describe) | (AlterConfigs, DescribeConfigs)
        );
        self.operation == All
            || self.operation == requested
            || (implies && self.permission == Permission::Allow)
    }
}
