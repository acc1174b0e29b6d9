//! The backups that are being taken from this leader.
//!
//! A leader that holds proposes nothing, so nothing after its backup position is committed or passes the commit gate. If all
//! shards hold at one instant, their positions are what a power failure could have left then.

use std::collections::BTreeMap;
use std::sync::mpsc::TryRecvError;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use fencepost_storage::replica::{Export, PendingExport};
use fencepost_storage::{Position, Reader};

use super::connections::ConnectionId;
use crate::protocol::backup::{Point, Response, Step};

const CHUNK_BYTES: usize = 4 << 20;

#[derive(Debug, Default)]
pub(crate) struct Backups {
    /// The rounds that begin with the next group, each with the length of its hold.
    requested: BTreeMap<ConnectionId, Duration>,
    /// When each hold expires. Any later group ends all of them.
    holds: BTreeMap<ConnectionId, Duration>,
    rounds: BTreeMap<ConnectionId, Round>,
}

impl Backups {
    pub(crate) fn request(&mut self, connection: ConnectionId, hold: Duration) {
        self.close(connection);
        self.requested.insert(connection, hold);
    }

    pub(crate) fn has_request(&self) -> bool {
        !self.requested.is_empty()
    }

    /// Notes that a group is proposed. If there is a request, `end` must describe the state after that group.
    pub(crate) fn propose(&mut self, end: Option<(Point, &Reader)>, now: Duration) {
        self.holds.clear();
        let Some((point, reader)) = end else { return };
        for (connection, hold) in std::mem::take(&mut self.requested) {
            let stage = Stage::Pending(
                point.clone(),
                reader.request_export(Position(point.position)),
            );
            self.rounds
                .insert(connection, Round(Arc::new(Mutex::new(stage))));
            self.holds.insert(connection, now + hold);
        }
    }

    pub(crate) fn is_holding(&self, now: Duration) -> bool {
        self.holds.values().any(|expires| now < *expires)
    }

    /// Returns whether the hold has lasted until now.
    pub(crate) fn release(&mut self, connection: ConnectionId) -> bool {
        self.holds.remove(&connection).is_some()
    }

    pub(crate) fn round(&self, connection: ConnectionId) -> Option<Round> {
        self.rounds.get(&connection).cloned()
    }

    pub(crate) fn close(&mut self, connection: ConnectionId) {
        self.requested.remove(&connection);
        self.holds.remove(&connection);
        self.rounds.remove(&connection);
    }
}

/// Shared with the worker thread that reads its files.
#[derive(Clone, Debug)]
pub(crate) struct Round(Arc<Mutex<Stage>>);

#[derive(Debug)]
enum Stage {
    Pending(Point, PendingExport),
    Sending(Export),
}

impl Round {
    /// Blocks on the disk.
    pub(crate) fn run(&self, step: Step) -> Response {
        let mut stage = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let (read, export) = match (&mut *stage, step) {
            (Stage::Pending(point, pending), Step::Manifest) => {
                return match pending.try_recv() {
                    Ok(Ok(export)) => {
                        let response = Response::Manifest(point.clone(), export.manifest());
                        *stage = Stage::Sending(export);
                        response
                    }
                    Ok(Err(error)) => {
                        Response::Retry(format!("the leader cannot write a checkpoint: {error}"))
                    }
                    Err(TryRecvError::Empty) => Response::Pending,
                    Err(TryRecvError::Disconnected) => {
                        Response::Retry("the leader has changed".to_owned())
                    }
                };
            }
            (Stage::Sending(export), Step::Skip(inventory)) => {
                (export.skip(inventory).map(|()| Bytes::new()), export)
            }
            (Stage::Sending(export), Step::Read) => (export.next_chunk(CHUNK_BYTES), export),
            (Stage::Pending(..), Step::Skip(_) | Step::Read)
            | (Stage::Sending(_), Step::Manifest) => {
                return Response::Failed("a request is out of order".to_owned());
            }
        };
        match read {
            _ if export.is_outdated() => Response::Retry(
                "the leader has removed files during the copy, to free space or for a recovery"
                    .to_owned(),
            ),
            Ok(chunk) => Response::Chunk(chunk, export.remaining_bytes()),
            Err(error) => Response::Failed(format!(
                "the leader cannot read {error}. If there is another voter, run `fencepost cluster transfer-leader`, repeat this command, and replace the former leader. Otherwise delete the records up to the corrupt ones, or stop the broker and give them up with `fencepost cluster recover --drop-corrupt-records`"
            )),
        }
    }
}
