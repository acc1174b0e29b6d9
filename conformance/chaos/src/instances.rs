//! The running instances of the application. Each has its own proxy, which tells their requests apart.

use std::collections::{BTreeMap, VecDeque};
use std::fs::{self, File};
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus, Stdio};
use std::sync::Arc;
use std::sync::mpsc::{self, Receiver, Sender};
use std::time::Duration;

use fencepost_conformance::recording::Proxy;

use crate::error::{Error, Result};
use crate::process::ProcessTree;
use crate::traffic::{Message, Tap};

struct Instance {
    processes: ProcessTree,
    /// The frames that have arrived since it was paused; `None` while it runs.
    paused: Option<Vec<Message>>,
    _proxy: Proxy,
}

pub(crate) struct Instances<'a> {
    command: &'a [String],
    directory: PathBuf,
    broker: SocketAddr,
    running: BTreeMap<usize, Instance>,
    started: usize,
    sender: Sender<Message>,
    messages: Receiver<Message>,
    resumed: VecDeque<Message>,
}

impl<'a> Instances<'a> {
    pub(crate) fn new(command: &'a [String], directory: &Path, broker: SocketAddr) -> Self {
        let (sender, messages) = mpsc::channel();
        Self {
            command,
            directory: directory.to_owned(),
            broker,
            running: BTreeMap::new(),
            started: 0,
            sender,
            messages,
            resumed: VecDeque::new(),
        }
    }

    /// Starts an instance, and returns its number.
    pub(crate) fn start(&mut self) -> Result<usize> {
        self.started += 1;
        let instance = self.started;
        let tap = Tap {
            instance,
            messages: self.sender.clone(),
        };
        let proxy = Proxy::intercepted(
            TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?,
            self.broker,
            Arc::new(tap),
        )?;
        let state = self.directory.join("state");
        fs::create_dir_all(&state)?;
        let variables = [
            (
                "KAFKA_BOOTSTRAP_SERVERS",
                "{bootstrap}",
                proxy.address().to_string(),
            ),
            (
                "FENCEPOST_INSTANCE",
                "{instance}",
                self.running.len().to_string(),
            ),
            ("FENCEPOST_DIR", "{dir}", state.display().to_string()),
        ];
        let mut words = self.command.iter().map(|word| {
            variables
                .iter()
                .fold(word.clone(), |word, (_, placeholder, value)| {
                    word.replace(placeholder, value)
                })
        });
        let program = words.next().unwrap_or_default();
        let log = File::create(log(&self.directory, instance))?;
        let mut command = Command::new(&program);
        command
            .args(words)
            .envs(variables.iter().map(|(name, _, value)| (name, value)))
            .stdin(Stdio::null())
            .stdout(log.try_clone()?)
            .stderr(log);
        let run = self.directory.file_name().unwrap_or_default().display();
        let id = format!("{}-{run}-{instance}", std::process::id());
        let processes = ProcessTree::spawn(&mut command, &id)
            .map_err(|error| Error::Setup(format!("cannot run {program:?}: {error}")))?;
        self.running.insert(
            instance,
            Instance {
                processes,
                paused: None,
                _proxy: proxy,
            },
        );
        Ok(instance)
    }

    /// The numbers of the running instances, oldest first.
    pub(crate) fn running(&self) -> Vec<usize> {
        self.running.keys().copied().collect()
    }

    pub(crate) fn is_running(&self, instance: usize) -> bool {
        self.running.contains_key(&instance)
    }

    pub(crate) fn kill(&mut self, instance: usize) {
        self.running.remove(&instance);
    }

    /// An instance whose command has exited.
    pub(crate) fn exited(&mut self) -> Result<Option<(usize, ExitStatus)>> {
        for (number, instance) in &mut self.running {
            if let Some(status) = instance.processes.exit_status()? {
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

/// The file with an instance's stdout and stderr.
pub(crate) fn log(directory: &Path, instance: usize) -> PathBuf {
    directory.join(format!("instance-{instance}.log"))
}
