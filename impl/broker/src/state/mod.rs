//! The parts of a node. Each owns its state; [`router::Router`] carries effects between them.

pub(crate) mod backups;
mod bounds;
pub(crate) mod budget;
pub(crate) mod checks;
pub(crate) mod config;
pub(crate) mod config_admin;
pub(crate) mod connections;
pub(crate) mod controller;
pub(crate) mod data_loss;
pub(crate) mod fence;
pub(crate) mod fetches;
pub(crate) mod following;
mod former_placements;
pub(crate) mod group_log;
mod held;
pub(crate) mod hooks;
pub(crate) mod ids;
pub(crate) mod jobs;
pub(crate) mod leadership;
pub(crate) mod lookups;
pub(crate) mod losses;
pub(crate) mod metadata_writer;
pub(crate) mod offset_search;
pub(crate) mod operator_markers;
pub(crate) mod pending;
pub(crate) mod queue;
pub(crate) mod recovery;
pub(crate) mod recreation;
pub(crate) mod rejections;
pub(crate) mod replicas;
mod reserved_names;
pub(crate) mod router;
pub(crate) mod shard_message;
pub(crate) mod shard_outbox;
pub(crate) mod software;
pub(crate) mod store;
mod tail_cache;
pub(crate) mod tamper;
pub(crate) mod timers;
pub(crate) mod topic_admin;
pub(crate) mod topics;
pub(crate) mod topology;
mod txn_events;
pub(crate) mod txn_log;
pub(crate) mod verification;
pub(crate) mod watch;
mod write_budget;

use fencepost::coordinator::TransactionState::{PrepareAbort, PrepareCommit};
use fencepost::coordinator::{Coordinator, Ownership, Slot};
use fencepost::first_batch::FirstBatches;
use fencepost_cluster::ShardId;

use crate::clock::Clock;
use crate::metadata_log::Note;
use crate::metadata_log::image::Image;
use crate::metadata_log::record::Record;
use crate::pattern::resolver::RegexResolver;
use crate::pattern::visible::VisibleMatches;
use backups::Backups;
use budget::{Admission, Budget};
use config::NodeConfig;
use config_admin::ConfigAdmin;
use connections::Connections;
use controller::Controller;
use fetches::Fetches;
use held::HeldRequests;
use ids::IdGenerator;
use jobs::Job;
use metadata_writer::MetadataWriter;
use pending::Pending;
use queue::Queue;
use replicas::Replicas;
use shard_outbox::ShardOutbox;
use store::Store;
use timers::Timers;
use topic_admin::TopicAdmin;
use watch::Watch;

/// Everything that a node owns. Request handlers borrow single fields, never the whole.
pub(crate) struct State {
    pub(crate) config: NodeConfig,
    pub(crate) budget: Budget,
    pub(crate) backups: Backups,
    pub(crate) timers: Timers,
    pub(crate) ids: IdGenerator,
    pub(crate) controller: Controller,
    pub(crate) coordinator: Coordinator,
    pub(crate) replicas: Replicas,
    pub(crate) store: Store,
    pub(crate) queue: Queue,
    pub(crate) pending: Pending,
    pub(crate) held: HeldRequests,
    pub(crate) outbox: ShardOutbox,
    pub(crate) fetches: Fetches,
    pub(crate) connections: Connections,
    pub(crate) first_batches: FirstBatches,
    pub(crate) regexes: RegexResolver,
    pub(crate) visible_matches: VisibleMatches,
    pub(crate) metadata: Image,
    pub(crate) jobs: Vec<Job>,
    pub(crate) watch: Box<dyn Watch>,
}

impl State {
    /// The state of a new cluster, in memory and before any election.
    pub(crate) fn new(config: NodeConfig, clock: Clock, watch: Box<dyn Watch>) -> Self {
        let mut ids = IdGenerator::new(config.seed);
        let controller = Controller::new(
            ids.uuid(),
            config.topology.cluster.as_ref().map(|it| it.name.clone()),
            config.producer_id_block,
        );
        let replicas = Replicas::new(&config, &mut ids);
        let timers = Timers::new(&config, clock);
        replicas.topics.checks.set_shift(timers.shift);
        let metadata = config.empty_image();
        replicas.topics.checks.set_authorizer(metadata.authorizer());
        Self {
            budget: Budget::default(),
            backups: Backups::default(),
            timers,
            ids,
            controller,
            coordinator: Coordinator::new(config.coordinator, config.transaction_version),
            replicas,
            store: Store::default(),
            queue: Queue::default(),
            pending: Pending::default(),
            held: HeldRequests::default(),
            outbox: ShardOutbox::default(),
            fetches: Fetches::new(config.fetch_session_slots, config.fetch_max_bytes),
            connections: Connections::default(),
            first_batches: FirstBatches::default(),
            regexes: RegexResolver::default(),
            visible_matches: VisibleMatches::default(),
            metadata,
            jobs: Vec::new(),
            watch,
            config,
        }
    }

    /// Puts the loaded metadata log into service.
    pub(crate) fn activate_metadata(&mut self) {
        let mut log = MetadataWriter {
            image: &mut self.metadata,
            store: &mut self.store,
            leader_epoch: self.replicas.topics.leader_epoch,
            now: self.timers.now(),
        };
        log.activate(&self.config);
        self.config_admin().activate();
    }

    /// Appends to the metadata log on the controller's behalf.
    pub(crate) fn append_metadata(&mut self, records: impl IntoIterator<Item = Record>) {
        let mut log = MetadataWriter {
            image: &mut self.metadata,
            store: &mut self.store,
            leader_epoch: self.replicas.topics.leader_epoch,
            now: self.timers.now(),
        };
        log.append("controller", records);
        self.adopt_placements();
    }

    fn adopt_placements(&mut self) {
        self.replicas.topics.placements = self.metadata.registry().placements().clone();
    }

    pub(crate) fn is_sharded(&self) -> bool {
        self.metadata.registry().is_sharded()
    }

    /// Whether this is a new shard that has no complete copy of the controller's metadata yet.
    pub(crate) fn awaits_metadata(&self) -> bool {
        !self.config.topology.is_in_controller() && !self.controller.is_founded()
    }

    /// Whether the transaction coordinator is out of service, because a shard may have lost acknowledged writes.
    pub(crate) fn is_recovering(&self) -> bool {
        self.controller.notes.contains_key(&Note::Restoring)
            || self.metadata.registry().needs_fencing()
            || self.awaits_registration()
    }

    /// Whether this shard was recovered, and its metadata does not show that yet.
    pub(crate) fn awaits_registration(&self) -> bool {
        let (registry, topology) = (self.metadata.registry(), &self.config.topology);
        let registered = registry.lineages(topology.shard()).last();
        registered.is_some_and(|it| Some(*it) != topology.lineage())
    }

    /// The shard of each marker that a decided transaction still has to write on another shard.
    pub(crate) fn remote_markers(&self) -> impl Iterator<Item = ShardId> {
        let led = self.coordinator.partitions().values();
        let led = led.filter_map(|ownership| match ownership {
            Ownership::Led(led) if self.is_sharded() => Some(led),
            Ownership::Led(_) | Ownership::Loading(_) => None,
        });
        led.flat_map(|led| led.transactions().values().map(Slot::current))
            .filter(|transaction| matches!(transaction.state, PrepareCommit | PrepareAbort))
            .flat_map(|transaction| transaction.partitions.as_slice())
            .filter_map(|at| self.replicas.topics.other_shard(at))
    }

    pub(crate) fn topic_admin(&mut self) -> TopicAdmin<'_> {
        TopicAdmin::new(
            &self.config,
            &mut self.replicas,
            &mut self.store,
            &mut self.ids,
            &mut self.metadata,
            self.timers.now(),
        )
    }

    fn admission(&mut self) -> Admission<'_> {
        Admission {
            budget: &mut self.budget,
            limit: self.config.max_client_state_bytes,
            coordinator: &self.coordinator,
            replicas: &self.replicas,
            pending: &self.pending,
            elapsed: self.timers.clock().elapsed,
        }
    }

    /// Records a note or its removal in the journal, unless it is unchanged.
    pub(crate) fn note(&mut self, note: Note, text: Option<String>) {
        let notes = &mut self.controller.notes;
        let previous = match &text {
            Some(text) => notes.insert(note, text.clone()),
            None => notes.remove(&note),
        };
        if previous != text {
            self.config_admin().record_config();
        }
    }

    /// Records the time of a complete backup.
    pub(crate) fn note_backup(&mut self, unix_ms: i64) {
        self.ensure_metadata_topic();
        self.note(Note::LastBackup, Some(unix_ms.to_string()));
    }

    /// Records the topics that were deleted since the last call, for the next leader.
    pub(crate) fn note_deleted_topics(&mut self) {
        if let Some(text) = self.replicas.topics.deleted_topics.take_unsaved() {
            self.ensure_metadata_topic();
            self.note(Note::DeletedTopics, Some(text));
        }
    }

    fn ensure_metadata_topic(&mut self) {
        // Notes are configs of the metadata topic, which a cluster without ACLs, credentials or shards does not have yet.
        if self.metadata.is_empty() && !self.metadata.has_topic {
            self.store.record(crate::metadata_log::creation());
            self.metadata.has_topic = true;
        }
    }

    pub(crate) fn config_admin(&mut self) -> ConfigAdmin<'_> {
        ConfigAdmin {
            config: &mut self.config,
            notes: &self.controller.notes,
            ids: &mut self.ids,
            image: &mut self.metadata,
            replicas: &mut self.replicas,
            store: &mut self.store,
            now: self.timers.now(),
        }
    }
}
