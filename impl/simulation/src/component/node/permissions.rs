//! A client with a set of permissions, and the errors that it must get without one.

use std::ops::RangeInclusive;

use fencepost_broker::test_support::{Client as _, ErrorCodes, Fixture, first_error};
use fencepost_storage::Random;
use kafka_protocol::ResponseError::{self, *};
use kafka_protocol::protocol::Request;

use crate::swarm::pick;
use Operation::*;

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Operation {
    Read = 3,
    Write,
    Create,
    Delete,
    Alter,
    Describe,
    ClusterAction,
    DescribeConfigs,
    AlterConfigs,
    IdempotentWrite,
}

/// A resource type, and the error for a denial.
pub(super) type Resource = (i8, ResponseError);
pub(super) const TOPIC: Resource = (2, TopicAuthorizationFailed);
pub(super) const GROUP: Resource = (3, GroupAuthorizationFailed);
pub(super) const CLUSTER: Resource = (4, ClusterAuthorizationFailed);
pub(super) const TXN: Resource = (5, TransactionalIdAuthorizationFailed);

pub(super) type Permission = (Operation, Resource);

pub(super) const OPERATIONS: [(Resource, &[Operation]); 4] = [
    (
        TOPIC,
        &[
            Read,
            Write,
            Create,
            Delete,
            Alter,
            Describe,
            DescribeConfigs,
            AlterConfigs,
        ],
    ),
    (
        GROUP,
        &[Read, Delete, Describe, DescribeConfigs, AlterConfigs],
    ),
    (
        CLUSTER,
        &[
            Create,
            Alter,
            Describe,
            ClusterAction,
            DescribeConfigs,
            AlterConfigs,
            IdempotentWrite,
        ],
    ),
    (TXN, &[Write, Describe]),
];

pub(super) struct Client<'a> {
    pub broker: Fixture,
    pub granted: Vec<Permission>,
    pub random: &'a mut Random,
}

impl Client<'_> {
    pub(super) fn may(&self, operation: Operation, resource: Resource) -> bool {
        let implying: &[_] = match operation {
            Describe => &[Describe, Read, Write, Delete, Alter],
            DescribeConfigs => &[DescribeConfigs, AlterConfigs],
            _ => &[operation],
        };
        implying
            .iter()
            .any(|it| self.granted.contains(&(*it, resource)))
    }

    /// Where either permission suffices, a denial has the error of the second.
    pub(super) fn either(&self, first: Permission, second: Permission) -> Permission {
        if self.may(first.0, first.1) {
            first
        } else {
            second
        }
    }

    /// The first missing permission determines the error, and a denied request writes nothing.
    #[track_caller]
    pub(super) fn requires<R: Request<Response: ErrorCodes>>(
        &mut self,
        versions: RangeInclusive<i16>,
        request: R,
        permissions: &[Permission],
    ) -> R::Response {
        let version = pick(self.random, &Vec::from_iter(versions));
        let missing = permissions.iter().find(|it| !self.may(it.0, it.1));
        let writes = self.broker.journal_writes;
        let response = self.broker.call(version, &request);
        let denial =
            first_error(&response).filter(|error| OPERATIONS.iter().any(|(it, _)| it.1 == *error));
        assert_eq!(
            denial,
            missing.map(|(_, it)| it.1),
            "v{version} {response:?} with {:?}",
            self.granted
        );
        assert!(
            denial.is_none() || self.broker.journal_writes == writes,
            "a denied request writes"
        );
        response
    }
}
