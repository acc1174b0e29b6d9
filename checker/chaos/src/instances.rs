//! The running instances of the application. Each has its own proxy, which tells their requests apart.

use std::collections::{BTreeMap, VecDeque};
use std::fs::{self, File};
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus, Stdio};
use std::sync::mpsc::{self, Receiver, Sender};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use fencepost_conformance::recording::{Proxy, TopicNames};

use crate::context::Context;
use crate::error::{Error, Result};
use crate::files;
use crate::process::{ProcessGroup, ProcessTree, Tripwire};
use crate::traffic::{Details, Message, Tap};

struct Instance {
    /// Its `{instance}`, which differs from those of the other running instances.
    slot: usize,
    processes: ProcessTree,
    /// The frames that have arrived since it was paused; `None` while it runs.
    paused: Option<Vec<Message>>,
    is_terminating: bool,
    tripwire: Arc<Tripwire>,
    proxy: Proxy,
}

pub(crate) struct Instances<'a> {
    context: Context<'a>,
    details: Arc<Mutex<Details>>,
    directory: PathBuf,
    broker: SocketAddr,
    pub(crate) topic_names: Arc<TopicNames>,
    running: BTreeMap<usize, Instance>,
    started: usize,
    /// Whether two instances have run side by side.
    pub(crate) has_paired: bool,
    stops_at_commit: bool,
    sender: Sender<Message>,
    messages: Receiver<Message>,
    resumed: VecDeque<Message>,
}

impl<'a> Instances<'a> {
    pub(crate) fn new(
        context: Context<'a>,
        directory: &Path,
        broker: SocketAddr,
        details: Arc<Mutex<Details>>,
    ) -> Self {
        let (sender, messages) = mpsc::channel();
        Self {
            context,
            details,
            directory: directory.to_owned(),
            broker,
            topic_names: Arc::new(TopicNames::of(broker)),
            running: BTreeMap::new(),
            started: 0,
            has_paired: false,
            stops_at_commit: false,
            sender,
            messages,
            resumed: VecDeque::new(),
        }
    }

    /// Starts an instance, and returns its number.
    pub(crate) fn start(&mut self) -> Result<usize> {
        self.started += 1;
        self.has_paired |= !self.running.is_empty();
        let instance = self.started;
        let tripwire = Arc::<Tripwire>::default();
        let tap = Tap {
            tripwire: Arc::clone(&tripwire),
            instance,
            messages: self.sender.clone(),
            details: Arc::clone(&self.details),
            topic_names: Arc::clone(&self.topic_names),
            inspected: Mutex::default(),
        };
        let experiment = self.context.experiment;
        let host = experiment
            .listen
            .map_or(Ipv4Addr::LOCALHOST.into(), |it| it.ip());
        let proxy = Proxy::intercepted(TcpListener::bind((host, 0))?, self.broker, Arc::new(tap))?;
        let mut bootstrap = proxy.address();
        if host.is_unspecified() {
            bootstrap.set_ip(Ipv4Addr::LOCALHOST.into());
        }
        let state = self.state();
        fs::create_dir_all(&state)?;
        let is_free = |slot: &usize| self.running.values().all(|it| it.slot != *slot);
        let slot = (0..self.running.len())
            .find(is_free)
            .unwrap_or(self.running.len());
        let variables = [
            (
                "KAFKA_BOOTSTRAP_SERVERS",
                "{bootstrap}",
                bootstrap.to_string(),
            ),
            ("FENCEPOST_INSTANCE", "{instance}", slot.to_string()),
            ("FENCEPOST_DIR", "{dir}", state.display().to_string()),
        ];
        let mut words = experiment.command.iter().map(|word| {
            variables
                .iter()
                .fold(word.clone(), |word, (_, placeholder, value)| {
                    word.replace(placeholder, value)
                })
        });
        let program = words.next().unwrap_or_default();
        let log = File::create(files::log(&self.directory, instance))?;
        let mut command = Command::new(&program);
        command
            .args(words)
            .envs(variables.iter().map(|(name, _, value)| (name, value)))
            .stdin(Stdio::null())
            .stdout(log.try_clone()?)
            .stderr(log);
        self.context
            .listener
            .inspect(|it| it.point_at(proxy.address()));
        let processes = ProcessTree::spawn(&mut command)
            .map_err(|error| Error::Setup(format!("cannot run {program:?}: {error}")))?;
        tripwire.set(self.stops_at_commit.then(|| processes.group()));
        self.running.insert(
            instance,
            Instance {
                slot,
                processes,
                paused: None,
                is_terminating: false,
                tripwire,
                proxy,
            },
        );
        Ok(instance)
    }

    /// The numbers of the running instances, oldest first.
    pub(crate) fn running(&self) -> Vec<usize> {
        self.running.keys().copied().collect()
    }

    /// The number of the instance that was started last.
    pub(crate) fn newest(&self) -> usize {
        self.started.max(1)
    }

    pub(crate) fn is_running(&self, instance: usize) -> bool {
        self.running.contains_key(&instance)
    }

    pub(crate) fn kill(&mut self, instance: usize) {
        // Its proxy may outlive its process group, whose ID can then be reused.
        if let Some(instance) = self.running.remove(&instance) {
            instance.tripwire.set(None);
        }
        if let Some((listener, newest)) = self.context.listener.zip(self.running.values().last()) {
            listener.point_at(newest.proxy.address());
        }
    }

    /// While this is on, every instance is stopped as soon as an OffsetCommit of it reaches its proxy.
    pub(crate) fn stop_at_commit(&mut self, is_on: bool) -> Result<()> {
        self.stops_at_commit = is_on;
        for Instance {
            tripwire,
            processes,
            ..
        } in self.running.values_mut()
        {
            tripwire.set(is_on.then(|| processes.group()));
            if !is_on {
                processes.signal("CONT")?;
            }
        }
        Ok(())
    }

    /// Sends SIGTERM.
    pub(crate) fn terminate(&mut self, instance: usize) {
        if let Some(instance) = self.running.get_mut(&instance) {
            instance.is_terminating = true;
            instance.processes.group().terminate();
        }
    }

    pub(crate) fn is_terminating(&self, instance: usize) -> bool {
        self.running
            .get(&instance)
            .is_some_and(|it| it.is_terminating)
    }

    pub(crate) fn group(&self, instance: usize) -> Option<ProcessGroup> {
        Some(self.running.get(&instance)?.processes.group())
    }

    pub(crate) fn proxy(&self, instance: usize) -> Option<SocketAddr> {
        Some(self.running.get(&instance)?.proxy.address())
    }

    /// The application's `{dir}`.
    pub(crate) fn state(&self) -> PathBuf {
        files::state(&self.directory)
    }

    /// An instance whose command has exited.
    pub(crate) fn exited(&mut self) -> Result<Option<(usize, ExitStatus)>> {
        for (number, instance) in &mut self.running {
            // SIGTERM ends a wrapper script at once, while its child is still shutting down.
            if let Some(status) = instance.processes.exit_status()?
                && !(instance.is_terminating && instance.processes.group().is_alive())
            {
                return Ok(Some((*number, status)));
            }
        }
        Ok(None)
    }

    pub(crate) fn pause(&mut self, instance: usize) -> Result<()> {
        if let Some(instance) = self.running.get_mut(&instance) {
            instance.paused = Some(Vec::new());
            instance.processes.signal("STOP")?;
        }
        Ok(())
    }

    pub(crate) fn resume(&mut self, instance: usize) -> Result<()> {
        if let Some(instance) = self.running.get_mut(&instance) {
            self.resumed
                .extend(instance.paused.take().unwrap_or_default());
            instance.processes.signal("CONT")?;
        }
        Ok(())
    }

    /// The next frame of an instance that is neither paused nor killed.
    pub(crate) fn receive(&mut self, timeout: Duration) -> Option<Message> {
        let message = self
            .resumed
            .pop_front()
            .or_else(|| self.messages.recv_timeout(timeout).ok())?;
        let Some(held) = &mut self.running.get_mut(&message.instance)?.paused else {
            return Some(message);
        };
        held.push(message);
        None
    }
}
