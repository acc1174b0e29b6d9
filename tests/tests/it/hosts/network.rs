//! Three nodes with their own network stacks, which know each other by name. The clients and the name servers are on their switch.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::Path;
use std::time::{Duration, Instant};

use fencepost_tests::cluster::eventually;
use fencepost_tests::crashes::Load;
use fencepost_tests::serve::Serve;
use fencepost_tests::setup::install;

use super::{isolated, sh};
use crate::cluster::faults::{TRANSACTIONS, assert_history};
use crate::support::{fencepost, json};

const NODES: [i64; 3] = [1, 2, 3];
const BOOTSTRAP: &str = "node1.test:9092,node2.test:9092,node3.test:9092";
const VOTERS: &str =
    "controller.quorum.voters=1@node1.test:9093,2@node2.test:9093,3@node3.test:9093";
/// The switch has the addresses up to 2, and a name server on both. This network is reserved for tests (RFC 2544).
const SWITCH: &str = "
    ip link add switch up type bridge
    for n in 1 2; do ip address add 198.18.0.$n/24 dev switch; echo nameserver 198.18.0.$n; done >/run/resolv.conf
    echo 'hosts: files dns' >/run/nsswitch.conf
    # It may be a link into the original /run.
    [ -e /etc/resolv.conf ] || install -D /dev/null $(readlink -m /etc/resolv.conf)
    for file in resolv.conf nsswitch.conf; do mount --bind /run/$file /etc/$file; done
    mkdir /run/names
    dnsmasq --no-daemon --conf-file=/dev/null --no-resolv --no-hosts --local=/#/ --addn-hosts=/run/names >/run/dns.log 2>&1 &
    echo $! >/run/dns.pid
    timeout 60 sh -c 'until grep -q started /run/dns.log; do sleep 0.1; done'
    for n in 1 2 3; do
        ip netns add node$n
        ip link add port$n up master switch type veth peer eth0 netns node$n
        ip -n node$n link set eth0 up
        ip -n node$n link set lo up
        printf '#!/bin/sh\\nexec ip netns exec %s \"$FENCEPOST\" \"$@\"\\n' node$n >/run/node$n
        chmod +x /run/node$n
    done";

#[derive(Clone, Copy, Debug)]
enum Fault {
    /// A firewall drops the connections to the leader's peer port, and its own still work.
    LeaderUnreachable,
    /// The reverse.
    LeaderUnheard,
    /// No packet of a peer reaches the leader, not even a TCP acknowledgement.
    LeaderDeaf,
    FollowerDeaf,
    PacketLoss,
    LeaderRestarts,
    LeaderRestartsElsewhere,
    /// The leader's address changes while it runs, so its connections fall silent.
    LeaderMoves,
    AllRestartElsewhere,
}

#[derive(Default)]
struct Hosts {
    /// The last byte of each node's address.
    addresses: BTreeMap<i64, u8>,
    processes: BTreeMap<i64, Serve>,
}

impl Hosts {
    fn start() -> Self {
        sh(SWITCH);
        let mut hosts = Self::default();
        NODES.iter().for_each(|node| hosts.readdress(*node));
        for node in NODES {
            let arguments = format!(
                "--set node.id={node} --set {VOTERS} --set cluster.listen=0.0.0.0:9093 --set advertised.listeners=PLAINTEXT://node{node}.test:9092"
            );
            let process = Serve::start_at(
                Path::new(&format!("/run/node{node}")),
                &Vec::from_iter(arguments.split(' ')),
                tempfile::tempdir().unwrap(),
                SocketAddr::from(([0; 4], 9092)),
            );
            hosts.processes.insert(node, process.unwrap());
        }
        await_health();
        hosts
    }

    fn address(&self, node: i64) -> String {
        format!("198.18.0.{}", self.addresses[&node])
    }

    /// Gives a node an address that none has had, and publishes it.
    fn readdress(&mut self, node: i64) {
        let unused = self.addresses.values().max().unwrap_or(&2) + 1;
        self.addresses.insert(node, unused);
        let address = self.address(node);
        sh(&format!(
            "ip -n node{node} -4 address flush dev eth0
             ip -n node{node} address add {address}/24 dev eth0
             echo {address} node{node}.test >/run/names/{node}
             kill -HUP $(cat /run/dns.pid)
             timeout 60 sh -c 'until getent hosts node{node}.test | grep -qw {address}; do sleep 0.1; done'"
        ));
    }

    /// Requires commits during the fault, and a healthy cluster after it.
    fn survive(&mut self, fault: Fault, load: &mut Load) {
        let (leader, began) = (leader(), Instant::now());
        let followers = Vec::from_iter(NODES.into_iter().filter(|node| *node != leader));
        let from = |node| format!("ip saddr {}", self.address(node));
        let mut stopped = Vec::new();
        load.record_fault(&format!("{fault:?}"));
        match fault {
            Fault::LeaderUnreachable => drop_packets(&[leader], "fault", "tcp dport 9093"),
            Fault::LeaderUnheard => {
                let rule = format!("{} tcp dport 9093", from(leader));
                drop_packets(&followers, "fault", &rule);
            }
            Fault::LeaderDeaf => {
                for follower in followers {
                    drop_packets(&[leader], "fault", &from(follower));
                }
            }
            Fault::FollowerDeaf => drop_packets(&followers[..1], "fault", &from(leader)),
            Fault::PacketLoss => drop_packets(&NODES, "fault", "numgen random mod 20 0"),
            Fault::LeaderMoves => self.readdress(leader),
            Fault::LeaderRestarts | Fault::LeaderRestartsElsewhere => stopped.push(leader),
            Fault::AllRestartElsewhere => stopped.extend(NODES),
        }
        for node in &stopped {
            self.processes.get_mut(node).unwrap().kill().unwrap();
        }
        for node in stopped {
            if !matches!(fault, Fault::LeaderRestarts) {
                self.readdress(node);
            }
            self.processes.get_mut(&node).unwrap().restart().unwrap();
        }
        if let Fault::LeaderUnreachable | Fault::LeaderUnheard | Fault::LeaderDeaf = fault {
            eventually(|| fencepost_tests::cluster::expect(self::leader() == leader, false));
        }
        let failures = load.failures();
        load.await_transactions(TRANSACTIONS);
        assert!(load.failures() - failures < TRANSACTIONS);
        println!("{fault:?}: commits after {:.1?}", began.elapsed());
        sh(
            "for n in 1 2 3; do ip netns exec node$n nft 'add table ip fault; delete table ip fault'; done",
        );
        await_health();
    }
}

/// The receiver drops them, so that their sender gets no error.
fn drop_packets(nodes: &[i64], table: &str, rule: &str) {
    for node in nodes {
        sh(&format!(
            "ip netns exec node{node} nft 'table ip {table} {{ chain input {{ type filter hook input priority 0; {rule} drop; }}; }}'"
        ));
    }
}

fn leader() -> i64 {
    eventually(|| {
        let output = fencepost(&["cluster", "status", "--json", "--bootstrap", BOOTSTRAP]);
        Ok(json(&output)["leader"].as_i64().ok_or("no leader")?)
    })
}

fn await_health() {
    sh(&format!(
        "\"$FENCEPOST\" cluster status --wait 2m --bootstrap {BOOTSTRAP}"
    ));
}

#[test]
#[ignore = "nightly"]
fn no_commit_is_lost_between_hosts() {
    use Fault::*;
    install("java").unwrap();
    isolated("hosts::network::no_commit_is_lost_between_hosts", || {
        let mut hosts = Hosts::start();
        let mut load = Load::start(BOOTSTRAP).unwrap();
        let partitions = [LeaderUnreachable, LeaderUnheard, LeaderDeaf, FollowerDeaf];
        let moves = [LeaderRestartsElsewhere, LeaderMoves, AllRestartElsewhere];
        let faults = [&partitions[..], &[PacketLoss], &moves].concat();
        faults.iter().for_each(|it| hosts.survive(*it, &mut load));

        println!("the first name server falls silent");
        drop_packets(&NODES, "resolver", "ip saddr 198.18.0.1 udp sport 53");
        let began = Instant::now();
        sh("ip netns exec node1 getent ahostsv4 node2.test");
        assert!(began.elapsed() > Duration::from_secs(4));
        let slow = [LeaderRestarts, LeaderRestartsElsewhere, AllRestartElsewhere];
        slow.iter().for_each(|it| hosts.survive(*it, &mut load));

        sh(&format!(
            "\"$FENCEPOST\" backup --bootstrap {BOOTSTRAP} --to /run/backup; \"$FENCEPOST\" restore --from /run/backup --dry-run"
        ));
        let leader = || format!("{}:9092", hosts.address(leader())).parse().unwrap();
        assert_history(load, leader, faults.len() + slow.len());
    });
}
