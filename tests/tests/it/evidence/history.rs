//! Random histories of correct producers on one partition of a correct broker.

use fastrand::Rng;

/// A producer ID and epoch.
pub(crate) type Producer = (i64, i16);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Batch {
    /// Identifies the batch, wherever a corruption moves it.
    pub name: usize,
    pub offset: i64,
    pub count: i32,
    /// The producer ID is -1 outside transactions.
    pub producer: Producer,
    pub sequence: i32,
    /// True for a commit marker.
    pub marker: Option<bool>,
}

impl Batch {
    pub(crate) fn end(&self) -> i64 {
        self.offset + i64::from(self.count)
    }

    pub(crate) fn is_transactional(&self) -> bool {
        self.producer.0 >= 0
    }
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum Step {
    /// InitProducerId returns this producer.
    Init(Producer),
    /// InitProducerId finds a transaction open, and aborts it.
    Fence(Producer),
    AddPartition(Producer),
    Produce(Batch),
    End(Producer, bool),
    /// A consumer fetches while the log has this many batches.
    Fetch(usize),
}

/// Every transaction in it has ended.
#[derive(Debug, Default)]
pub(crate) struct History {
    pub is_tv2: bool,
    pub steps: Vec<Step>,
    pub log: Vec<Batch>,
}

struct Session {
    producer: Producer,
    sequence: i32,
    is_open: bool,
}

impl History {
    pub(crate) fn random(rng: &mut Rng) -> Self {
        let mut history = Self {
            is_tv2: rng.bool(),
            ..Self::default()
        };
        let session = |id| Session {
            producer: (id, 0),
            sequence: 0,
            is_open: false,
        };
        let mut sessions: Vec<_> = (7..rng.i64(8..=9)).map(session).collect();
        let inits = sessions.iter().map(|it| Step::Init(it.producer));
        history.steps.extend(inits);
        history.produce(rng, &mut sessions[0]);
        for _ in 0..rng.usize(1..16) {
            let index = rng.usize(..sessions.len());
            let session = &mut sessions[index];
            match rng.u8(..12) {
                0 => history.restart(session),
                1 => {
                    let batch = history.append(rng.i32(1..3), (-1, -1), -1, None);
                    history.steps.push(Step::Produce(batch));
                }
                2 | 3 => history.steps.push(Step::Fetch(history.log.len())),
                4..8 if session.is_open => history.end(rng, session),
                _ => history.produce(rng, session),
            }
        }
        for session in sessions.iter_mut().filter(|it| it.is_open) {
            history.end(rng, session);
        }
        history
    }

    fn produce(&mut self, rng: &mut Rng, session: &mut Session) {
        if !std::mem::replace(&mut session.is_open, true) && !self.is_tv2 {
            self.steps.push(Step::AddPartition(session.producer));
        }
        let batch = self.append(rng.i32(1..3), session.producer, session.sequence, None);
        session.sequence += batch.count;
        self.steps.push(Step::Produce(batch));
    }

    fn end(&mut self, rng: &mut Rng, session: &mut Session) {
        let commit = rng.u8(..3) > 0;
        self.steps.push(Step::End(session.producer, commit));
        if self.is_tv2 {
            session.bump();
        }
        self.append(1, session.producer, -1, Some(commit));
        session.is_open = false;
    }

    fn restart(&mut self, session: &mut Session) {
        if std::mem::take(&mut session.is_open) {
            self.steps.push(Step::Fence(session.producer));
            session.bump();
            self.append(1, session.producer, -1, Some(false));
        }
        session.bump();
        self.steps.push(Step::Init(session.producer));
    }

    fn append(
        &mut self,
        count: i32,
        producer: Producer,
        sequence: i32,
        marker: Option<bool>,
    ) -> Batch {
        let batch = Batch {
            name: self.log.len(),
            offset: self.log.last().map_or(0, Batch::end),
            count,
            producer,
            sequence,
            marker,
        };
        self.log.push(batch);
        batch
    }

    /// The log start offset after retention or DeleteRecords, which may split a transaction.
    pub(crate) fn log_start(&self, rng: &mut Rng) -> i64 {
        match rng.u8(..3) {
            0 => self.log[rng.usize(..self.log.len())].offset,
            _ => 0,
        }
    }

    /// The log after compaction, which removes a marker only once its transaction has no records left.
    pub(crate) fn compacted(&self, rng: &mut Rng) -> Vec<Batch> {
        let mut kept: Vec<Batch> = Vec::new();
        for batch in &self.log {
            let previous = kept.iter().rfind(|it| it.producer.0 == batch.producer.0);
            let is_needed =
                batch.marker.is_some() && previous.is_some_and(|it| it.marker.is_none());
            if is_needed || Some(batch) == self.log.last() || rng.bool() {
                kept.push(*batch);
            }
        }
        kept
    }
}

impl Session {
    fn bump(&mut self) {
        self.producer.1 += 1;
        self.sequence = 0;
    }
}
