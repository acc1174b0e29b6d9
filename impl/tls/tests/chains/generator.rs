//! Random certificate chains, encoded here because certificate libraries refuse to write most mistakes.

use fastrand::Rng;
use rcgen::{KeyPair, PublicKeyData, SigningKey};

type Der = Vec<u8>;

const HOSTS: [&str; 5] = [
    "a.team.example",
    "team.example",
    "b.team.example",
    "myteam.example",
    "other.example",
];
const ADDRESSES: [(&str, &[u8]); 4] = [
    ("10.1.0.1", &[10, 1, 0, 1]),
    ("10.2.0.1", &[10, 2, 0, 1]),
    ("::1", &1u128.to_be_bytes()),
    ("::ffff:10.1.0.1", &0xffff_0a01_0001u128.to_be_bytes()),
];
const SERVER_AUTH: &[u8] = &[0x2b, 6, 1, 5, 5, 7, 3, 1];
const CLIENT_AUTH: &[u8] = &[0x2b, 6, 1, 5, 5, 7, 3, 2];

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Theme {
    /// Constraints on names of this kind, and sometimes of others.
    Names(u8),
    Policies,
    /// Usages, path lengths, dates, versions, key identifiers and the order of the chain.
    Structure,
    /// A valid chain with many extensions, one of which has a changed byte.
    Corruption,
}

pub(crate) struct Case {
    pub(crate) theme: Theme,
    /// `None` for a client.
    pub(crate) host: Option<&'static str>,
    pub(crate) chain: Vec<Der>,
    pub(crate) trusted: Vec<Der>,
    /// Whether it has something that we are documented to treat more strictly than Java.
    pub(crate) may_be_stricter: bool,
}

#[derive(Clone)]
struct Draft {
    subject: Der,
    /// The last byte of the OID under 2.5.29, whether it is critical, and the value. Version 1 has none.
    extensions: Vec<(u8, bool, Der)>,
    is_expired: bool,
}

fn der(tag: u8, content: &[u8]) -> Der {
    let [high, low] = u16::try_from(content.len()).unwrap().to_be_bytes();
    let length: &[u8] = match content.len() {
        ..0x80 => &[low],
        0x80..0x100 => &[0x81, low],
        _ => &[0x82, high, low],
    };
    [&[tag], length, content].concat()
}

fn sequence(parts: &[Der]) -> Der {
    der(0x30, &parts.concat())
}

fn attribute(oid: &[u8], tag: u8, text: &[u8]) -> Der {
    der(0x31, &sequence(&[der(6, oid), der(tag, text)]))
}

fn common_name(text: &str) -> Der {
    attribute(&[0x55, 4, 3], 0x0c, text.as_bytes())
}

fn sign(draft: &Draft, serial: u8, key: &KeyPair, issuer: &Der, signer: &KeyPair) -> Der {
    let algorithm = sequence(&[der(6, &[0x2a, 0x86, 0x48, 0xce, 0x3d, 4, 3, 2])]);
    let end: &[u8] = if draft.is_expired {
        b"20210101000000Z"
    } else {
        b"29990101000000Z"
    };
    let mut fields = vec![
        der(2, &[serial]),
        algorithm.clone(),
        issuer.clone(),
        sequence(&[der(0x17, b"200101000000Z"), der(0x18, end)]),
        draft.subject.clone(),
        key.subject_public_key_info(),
    ];
    if !draft.extensions.is_empty() {
        let extensions = draft.extensions.iter().map(|(id, is_critical, value)| {
            let flag = if *is_critical {
                der(1, &[0xff])
            } else {
                Vec::new()
            };
            sequence(&[der(6, &[0x55, 0x1d, *id]), flag, der(4, value)])
        });
        fields.insert(0, der(0xa0, &der(2, &[2])));
        fields.push(der(0xa3, &sequence(&Vec::from_iter(extensions))));
    }
    let signed = sequence(&fields);
    let signature = [vec![0], signer.sign(&signed).unwrap()].concat();
    sequence(&[signed, algorithm, der(3, &signature)])
}

struct Generator {
    rng: Rng,
    may_be_stricter: bool,
}

/// The peer has the first of the five keys.
pub(crate) fn generate(seed: u64, keys: &[KeyPair; 5]) -> Case {
    let mut generator = Generator {
        rng: Rng::with_seed(seed),
        may_be_stricter: false,
    };
    let kind = generator.pick(&[0x81, 0x82, 0x82, 0xa4, 0x86, 0x87]);
    let names = Theme::Names(kind);
    let theme = generator.pick(&[
        names,
        names,
        names,
        Theme::Policies,
        Theme::Structure,
        Theme::Corruption,
    ]);
    let host = generator.pick(&[HOSTS[0], HOSTS[0], ADDRESSES[0].0]);
    let host = generator.one_in(3).then_some(host);
    let root = generator.pick(&[1, 2, 2, 2, 3, 3, 3, 4]);
    let mut drafts: Vec<_> = (0..=root)
        .map(|level| generator.draft(theme, level, root, host))
        .collect();
    if root > 2 && generator.one_in(8) {
        // A CA that has changed its key.
        drafts[1].subject = drafts[2].subject.clone();
    }
    if theme == Theme::Corruption {
        let level = generator.rng.usize(..root);
        generator.corrupt(&mut drafts[level]);
    }
    let is_constraining =
        |draft: &&Draft| draft.extensions.iter().any(|extension| extension.0 == 30);
    // Java ignores an anchor's constraints, and forgets permitted names that a later CA excludes.
    generator.may_be_stricter |=
        is_constraining(&&drafts[root]) || drafts.iter().filter(is_constraining).count() > 1;
    let mut chain = Vec::new();
    for (level, draft) in drafts.iter().enumerate() {
        let parent = root.min(level + 1);
        let is_forged = theme == Theme::Structure && generator.one_in(30);
        let signer = &keys[if is_forged { 0 } else { parent }];
        chain.push(sign(
            draft,
            level as u8 + 1,
            &keys[level],
            &drafts[parent].subject,
            signer,
        ));
    }
    let mut trusted = vec![chain[root].clone()];
    if generator.rng.bool() {
        chain.pop();
    }
    if theme == Theme::Structure {
        let level = generator.rng.usize(..chain.len());
        match generator.rng.u8(..8) {
            0 => {
                // Java ignores the dates of a pinned certificate.
                generator.may_be_stricter |= drafts[0].is_expired;
                trusted = vec![chain[level].clone()];
            }
            1 if level > 0 => _ = chain.remove(level),
            2 => chain.insert(level + 1, chain[level].clone()),
            3 | 4 => generator.rng.shuffle(&mut chain[1..]),
            _ => {}
        }
    } else if generator.one_in(8) {
        generator.rng.shuffle(&mut chain[1..]);
    }
    Case {
        theme,
        host,
        chain,
        trusted,
        may_be_stricter: generator.may_be_stricter,
    }
}

impl Generator {
    fn one_in(&mut self, count: u8) -> bool {
        self.rng.u8(..count) == 0
    }

    /// Prefers the first options, which agree with each other.
    fn prefer<T: Copy>(&mut self, options: &[T]) -> T {
        options[self
            .rng
            .usize(..options.len())
            .min(self.rng.usize(..options.len()))]
    }

    fn pick<T: Copy>(&mut self, options: &[T]) -> T {
        options[self.rng.usize(..options.len())]
    }

    fn list(&mut self, mut element: impl FnMut(&mut Self) -> Der) -> Der {
        (0..self.prefer(&[1, 2, 3]))
            .flat_map(|_| element(self))
            .collect()
    }

    fn draft(&mut self, theme: Theme, level: usize, root: usize, host: Option<&str>) -> Draft {
        let mut draft = Draft {
            subject: sequence(&[common_name(&format!("Level {level}"))]),
            extensions: vec![(19, true, sequence(&[der(1, &[0xff])]))],
            is_expired: false,
        };
        if level == 0 {
            let names = [der(0x82, HOSTS[0].as_bytes()), der(0x87, ADDRESSES[0].1)];
            draft.extensions = vec![
                (19, false, sequence(&[])),
                (17, self.one_in(4), sequence(&names)),
            ];
        }
        match theme {
            Theme::Names(kind) => self.names(&mut draft, kind, level, root, host),
            Theme::Policies => self.policies(&mut draft),
            Theme::Structure => self.structure(&mut draft, level),
            Theme::Corruption => self.every_extension(&mut draft, level),
        }
        draft
    }

    fn names(
        &mut self,
        draft: &mut Draft,
        kind: u8,
        level: usize,
        root: usize,
        host: Option<&str>,
    ) {
        let mut subject = vec![self.organization(), common_name(&format!("Level {level}"))];
        if level == 0 || self.one_in(8) {
            let others = [
                "admin",
                "*.team.example",
                "a_b",
                "-a.other.example",
                "a*.team.example",
                "1234",
                "10.1.0.1",
                "10.2.0.1",
                "::1",
                "::ffff:10.2.0.1",
                "10.1",
                "Jo Doe",
            ];
            let text = if self.rng.bool() {
                self.prefer(&HOSTS)
            } else {
                self.pick(&others)
            };
            // Older JDKs constrain no common name with a wildcard or a leading hyphen.
            self.may_be_stricter |= text == "10.1" || text.contains(['*', '-']);
            subject.push(common_name(text));
            if kind == 0x81 && self.rng.bool() {
                let address = format!("a@{}", self.prefer(&HOSTS));
                subject.push(attribute(
                    &[0x2a, 0x86, 0x48, 0x86, 0xf7, 0x0d, 1, 9, 1],
                    0x16,
                    address.as_bytes(),
                ));
            }
            // We accept no wildcard for an excluded host, and no address in a common name, which Java does under constraints.
            self.may_be_stricter |= host.is_some() && text.starts_with(['*', '1']);
            draft.extensions.retain(|extension| extension.0 != 17);
            if !self.one_in(3) {
                let names = self.list(|this| this.name(kind, false));
                draft
                    .extensions
                    .push((17, self.one_in(4), der(0x30, &names)));
            }
        }
        draft.subject = sequence(&subject);
        if level > 0 && self.one_in(if level == root { 12 } else { 2 }) {
            let tags = self.prefer(&[&[0xa0][..], &[0xa1], &[0xa0, 0xa1]]);
            let subtrees = tags.iter().map(|tag| {
                let subtrees = self.list(|this| {
                    let distance = this.one_in(40).then(|| der(this.pick(&[0x80, 0x81]), &[1]));
                    this.may_be_stricter |= distance.is_some();
                    sequence(&[this.name(kind, true), distance.unwrap_or_default()])
                });
                der(*tag, &subtrees)
            });
            let value = sequence(&Vec::from_iter(subtrees));
            draft.extensions.push((30, self.rng.bool(), value));
        }
    }

    fn organization(&mut self) -> Der {
        let usual: [(u8, &[u8]); 8] = [
            (0x0c, b"The Team"),
            (0x13, b"The Team"),
            (0x0c, b" the  TEAM"),
            (0x0c, "\u{ff34}he Team".as_bytes()),
            (0x0c, b"Other"),
            (0x0c, "Müller".as_bytes()),
            (0x0c, "MU\u{308}LLER".as_bytes()),
            (0x14, b"The Team"),
        ];
        let (tag, text) = self.prefer(&usual);
        // Java lets another string type evade an excluded name.
        self.may_be_stricter |= tag == 0x14;
        attribute(&[0x55, 4, 10], tag, text)
    }

    fn name(&mut self, kind: u8, is_subtree: bool) -> Der {
        let kind = if self.one_in(5) {
            self.pick(&[0x81, 0x82, 0xa4, 0x86, 0x87, 0xa0, 0x88])
        } else {
            kind
        };
        let host = self.prefer(&HOSTS);
        let mut text = |forms: &[&str]| self.prefer(forms).replace('H', host).into_bytes();
        let content = match (kind, is_subtree) {
            (0x81, false) => text(&["a@H", "B@H", "a@b@H"]),
            (0x81, true) => text(&["H", ".H", "a@H", ".example"]),
            (0x82, false) => text(&["H", "H", "X.H", "*.H", "a_b.H", "a*.H", "x..H"]),
            (0x82, true) => text(&["H", "TEAM.example", "example", ".H"]),
            (0x86, false) => text(&[
                "spiffe://H/a",
                "https://u@H:1/?q#f",
                "x://H",
                "urn:H",
                "x://10.1.0.1",
                "x://a_b.H",
                "H",
                "x://H/ ",
            ]),
            (0x86, true) => text(&["H", ".H", ".example"]),
            (0x87, false) => self.prefer(&ADDRESSES).1.to_vec(),
            (0x87, true) => self
                .prefer(&[
                    &[10, 1, 0, 0, 255, 255, 0, 0][..],
                    &[10, 0, 0, 0, 255, 0, 0, 0],
                    &[10, 2, 0, 0, 255, 255, 0, 0],
                    &[0; 8],
                    &[0; 32],
                ])
                .to_vec(),
            (0xa4, _) if self.one_in(4) => sequence(&[self.organization(), common_name("Level 0")]),
            (0xa4, _) => sequence(&[self.organization()]),
            (0xa0, _) => [der(6, &[0x2a, 3]), der(0xa0, &der(0x0c, b"x"))].concat(),
            _ => vec![0x2a, 3],
        };
        let is_url = ["spiffe:", "https:"]
            .iter()
            .any(|scheme| content.starts_with(scheme.as_bytes()));
        // JDK 17 finds IPv6 addresses within 0.0.0.0/0.
        self.may_be_stricter |= content == [0; 8]
            || matches!(kind, 0xa0 | 0x88)
            || kind == 0x82 && (content.contains(&b'*') || content.starts_with(b"x.."))
            || content == ADDRESSES[3].1
            || kind == 0x86 && !is_subtree && !is_url;
        der(kind, &content)
    }

    fn policy(&mut self) -> Der {
        der(
            6,
            self.prefer(&[
                &[0x2a, 3, 1][..],
                &[0x55, 0x1d, 0x20, 0],
                &[0x2a, 3, 2],
                &[0x2a, 3, 3],
            ]),
        )
    }

    fn policies(&mut self, draft: &mut Draft) {
        if !self.one_in(8) {
            let policies = self.list(|this| {
                let statement =
                    sequence(&[der(6, &[0x2b, 6, 1, 5, 5, 7, 2, 1]), der(0x16, b"x:y")]);
                let qualifiers = this.one_in(10).then(|| sequence(&[statement]));
                // Java ignores qualifiers once no policy is valid.
                this.may_be_stricter |= qualifiers.is_some();
                sequence(&[this.policy(), qualifiers.unwrap_or_default()])
            });
            draft
                .extensions
                .push((32, self.rng.bool(), der(0x30, &policies)));
        }
        if self.one_in(3) {
            let mappings = self.list(|this| {
                sequence(&[1, 2].map(|_| der(6, &[0x2a, 3, this.prefer(&[1, 2, 3])])))
            });
            draft
                .extensions
                .push((33, self.rng.bool(), der(0x30, &mappings)));
        }
        if !self.one_in(3) {
            let tags = self.prefer(&[&[0x80][..], &[0x80, 0x81], &[0x81]]);
            let fields: Vec<_> = tags
                .iter()
                .map(|tag| der(*tag, &[self.prefer(&[0, 1, 2, 3])]))
                .collect();
            draft
                .extensions
                .push((36, self.rng.bool(), sequence(&fields)));
        }
        if self.one_in(3) {
            // Java ignores this extension unless it is critical.
            let is_critical = !self.one_in(5);
            self.may_be_stricter |= !is_critical;
            draft
                .extensions
                .push((54, is_critical, der(2, &[self.prefer(&[0, 1, 2])])));
        }
    }

    fn structure(&mut self, draft: &mut Draft, level: usize) {
        draft.is_expired = self.one_in(25);
        if self.one_in(3) {
            let limit = der(
                2,
                self.pick(&[&[0][..], &[1], &[2], &[0x7f, 0xff, 0xff, 0xff]]),
            );
            draft.extensions[0].2 =
                sequence(&[der(1, &[if self.one_in(8) { 0 } else { 0xff }]), limit]);
            self.may_be_stricter |= draft.extensions[0]
                .2
                .ends_with(&[0, 2, 4, 0x7f, 0xff, 0xff, 0xff]);
        }
        let purpose = self.pick(&[SERVER_AUTH, CLIENT_AUTH, &[0x55, 0x1d, 0x25, 0], &[0x2a, 3]]);
        let parent = level as u8 + self.prefer(&[1, 1, 2]);
        let identifier = self.pick(&[(0x80, parent), (0x82, parent + 1)]);
        let point = der(0xa0, &der(0xa0, &der(0x86, b"http://crl.example")));
        for (id, value) in [
            (
                15,
                der(3, &[2, self.prefer(&[0x84, 0x84, 0x80, 0x04, 0x20])]),
            ),
            (37, sequence(&[der(6, purpose)])),
            (14, der(4, &[level as u8])),
            (35, sequence(&[der(identifier.0, &[identifier.1])])),
            (31, sequence(&[sequence(&[point])])),
            (99, der(5, &[])),
        ] {
            if self.one_in(3) {
                let is_critical = self.one_in(if matches!(id, 15 | 37) { 2 } else { 15 });
                draft.extensions.push((id, is_critical, value));
            }
        }
        match self.rng.u8(..30) {
            0 => _ = draft.extensions.remove(0),
            1 | 2 => draft.extensions.clear(),
            3 if level == 0 => draft.subject = sequence(&[]),
            _ => {}
        }
    }

    fn every_extension(&mut self, draft: &mut Draft, level: usize) {
        let names = [
            der(0x82, HOSTS[0].as_bytes()),
            der(0x81, b"a@b"),
            der(0xa4, &draft.subject),
        ];
        let policy = der(6, &[0x2a, 3, 1]);
        let mut extensions = vec![
            (15, der(3, &[2, 0x84])),
            (
                37,
                sequence(&[SERVER_AUTH, CLIENT_AUTH].map(|oid| der(6, oid))),
            ),
            (32, sequence(&[sequence(std::slice::from_ref(&policy))])),
            (33, sequence(&[sequence(&[policy.clone(), policy])])),
            (36, sequence(&[der(0x80, &[0]), der(0x81, &[9])])),
            (54, der(2, &[1])),
        ];
        if level == 0 {
            let more = [
                der(0x86, b"x://u@a.b:1/%20"),
                der(0x87, ADDRESSES[0].1),
                der(0x88, &[0x2a, 3]),
            ];
            draft.extensions[1].2 = sequence(&[names, more].concat());
        } else if level == 1 {
            let subtrees = [
                der(0x82, b"team.example"),
                der(0x81, b"b"),
                der(0x86, b".b"),
            ]
            .map(|name| sequence(&[name]));
            extensions.push((30, sequence(&[der(0xa0, &subtrees.concat())])));
        }
        for (id, value) in extensions {
            draft.extensions.push((id, self.rng.bool(), value));
        }
    }

    fn corrupt(&mut self, draft: &mut Draft) {
        self.may_be_stricter = true;
        let index = self.rng.usize(..draft.extensions.len());
        let value = &mut draft.extensions[index].2;
        let position = self.rng.usize(..value.len());
        match self.rng.u8(..8) {
            0 => value.extend([5, 0]),
            1 => value[position] = value[position].wrapping_sub(1),
            2 => value[position] = self.rng.u8(..),
            _ => value[position] ^= 1 << self.rng.u8(..8),
        }
    }
}
