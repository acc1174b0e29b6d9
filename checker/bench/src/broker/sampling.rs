//! Compares running brokers: warms each up, then takes samples from them in turn, so that drift affects all alike.

use std::time::{Duration, Instant};

use super::client::{Client, Program};
use super::measured::Broker;
use super::row::{Row, Sample, WarmUp};
use super::statistics::is_stable;
use super::workload::{Timing, Workload};
use super::{admin, light};
use crate::args::{BrokerLoad, ClientArg};
use fencepost_model::exit::Failure;

/// The warm-up limit allows for this many rounds.
pub(super) const WARM_UP_ROUNDS: u32 = 12;

/// Runs workloads with either client.
pub(super) struct Sampler<'a> {
    program: &'a Program,
    /// One JVM serves all brokers, so each meets equally warm client code.
    java: Option<Client>,
}

impl<'a> Sampler<'a> {
    pub(super) fn new(program: &'a Program) -> Self {
        Self {
            program,
            java: None,
        }
    }

    /// For each workload, a row per broker. `report` receives them as they are measured.
    pub(super) fn compare(
        &mut self,
        args: &BrokerLoad,
        brokers: &[Broker],
        workloads: &[Workload],
        report: impl Fn(&Row) -> Result<(), Failure>,
    ) -> Result<Vec<Vec<Row>>, Failure> {
        let warm_ups = brokers
            .iter()
            .map(|broker| self.warm_up(broker, workloads, args.warm_up()));
        let warm_ups = warm_ups.collect::<Result<Vec<_>, _>>()?;
        let measured = Duration::from_secs(args.seconds().into()) / u32::from(args.samples());
        let timing = Timing {
            ramp_up: measured / 4,
            measured,
        };
        let mut results = Vec::new();
        for workload in workloads {
            let mut samples = vec![Vec::new(); brokers.len()];
            for _ in 0..args.samples() {
                for (broker, samples) in brokers.iter().zip(&mut samples) {
                    samples.push(self.sample(broker, workload, timing)?);
                }
            }
            let rows = samples.into_iter().enumerate();
            let rows: Vec<_> = rows
                .map(|(at, samples)| Row::of(&brokers[at], warm_ups[at], workload, samples))
                .collect();
            rows.iter().try_for_each(&report)?;
            results.push(rows);
        }
        Ok(results)
    }

    /// Cycles through the workloads until the geometric mean of their throughputs is stable, or until `limit`.
    fn warm_up(
        &mut self,
        broker: &Broker,
        workloads: &[Workload],
        limit: Duration,
    ) -> Result<WarmUp, Failure> {
        let timing = Timing {
            ramp_up: Duration::ZERO,
            measured: limit / WARM_UP_ROUNDS / workloads.len() as u32,
        };
        let (started, mut rounds) = (Instant::now(), Vec::new());
        while !is_stable(&rounds) && started.elapsed() < limit {
            let mut mean = 1.0;
            for workload in workloads {
                // A fixed rate would look stable from the start.
                let saturating = Workload {
                    rate: None,
                    ..*workload
                };
                let rate = self.sample(broker, &saturating, timing)?.commits_per_second;
                mean *= rate.powf(1.0 / workloads.len() as f64);
            }
            rounds.push(mean);
        }
        Ok(WarmUp {
            seconds: started.elapsed().as_secs_f64(),
            stable: is_stable(&rounds),
        })
    }

    pub(super) fn sample(
        &mut self,
        broker: &Broker,
        workload: &Workload,
        timing: Timing,
    ) -> Result<Sample, Failure> {
        let (topic, partitions) = workload.topic();
        admin::create_topic(broker, &topic, partitions)?;
        if workload.client == ClientArg::Light {
            return Ok(Sample::of(broker, light::run(broker, workload, timing)?));
        }
        let java = match &mut self.java {
            Some(java) => java,
            none => none.insert(self.program.start("Commits", &[])?),
        };
        let mut fields = vec![
            workload.load.name(),
            topic,
            partitions.to_string(),
            workload.producers.to_string(),
            workload.partitions.to_string(),
            workload.rate.unwrap_or(0).to_string(),
            timing.ramp_up.as_millis().to_string(),
            timing.measured.as_millis().to_string(),
            broker
                .kafka_process()
                .map(|it| it.to_string())
                .unwrap_or_default(),
            format!("bootstrap.servers={}", broker.bootstrap_servers()),
        ];
        fields.extend_from_slice(broker.client_properties());
        Ok(Sample::of(
            broker,
            java.run(&fields.join("\t"), || broker.used())?,
        ))
    }
}
